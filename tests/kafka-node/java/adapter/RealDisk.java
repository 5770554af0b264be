package kraftlog;

import java.nio.file.Path;

/** A log in a directory of this machine. Its restart is a clean close. */
public final class RealDisk implements Storage {
    private final Path dir;
    private final boolean isLocked;
    private final LogOptions options;
    private long handle;
    private boolean isOpen;

    /** `dir` contains `__cluster_metadata-0`. `isLocked` says that Kafka holds its lock. */
    public RealDisk(Path dir, boolean isLocked, LogOptions options) {
        this.dir = dir;
        this.isLocked = isLocked;
        this.options = options;
        open();
    }

    private void open() {
        handle = Bridge.open(dir.toString(), isLocked, options);
        isOpen = true;
    }

    Path dir() {
        return dir;
    }

    boolean isOpen() {
        return isOpen;
    }

    @Override
    public long handle() {
        return handle;
    }

    @Override
    public void restart() {
        long closed = handle;
        close();
        open();
        Bridge.release(closed);
    }

    @Override
    public void close() {
        if (isOpen) {
            isOpen = false;
            Bridge.close(handle);
        }
    }

    @Override
    public void release() {
        close();
        Bridge.release(handle);
    }
}

package kraftlog;

/** A log on a simulated machine. Its restart is a power cut, which loses any part of what was not synced. */
final class SimulatedDisk implements Storage {
    private long handle;

    SimulatedDisk(long seed, String neverSynced, LogOptions options) {
        handle = Bridge.openSimulated(seed, neverSynced, options);
    }

    @Override
    public long handle() {
        return handle;
    }

    @Override
    public void restart() {
        long old = handle;
        // The old handle also ends if the open fails.
        handle = Bridge.NO_HANDLE;
        handle = Bridge.restartAfterPowerCut(old);
    }

    @Override
    public void close() {
        // Nothing runs on the machine between two calls.
    }

    @Override
    public void release() {
        if (handle != Bridge.NO_HANDLE) {
            Bridge.releaseSimulated(handle);
        }
    }
}

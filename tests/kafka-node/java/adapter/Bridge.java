package kraftlog;

/**
 * The engine, through the functions in the folder `bridge`. A method without a comment calls the one of `MetadataLog` with its name.
 * `log` and `snapshot` are handles. The message of an exception begins with the variant of the engine's error.
 */
final class Bridge {
    static final long NO_HANDLE = 0;
    static final int VALID = 0;
    static final int DIVERGING = 1;
    static final int SNAPSHOT = 2;

    static {
        System.loadLibrary("kraftlog_bridge");
    }

    private Bridge() { }

    /** `isLocked` says that this JVM holds `.lock`. The variable KRAFTLOG_IO chooses the back end. */
    static native long open(String dir, boolean isLocked, LogOptions options);
    static native void close(long log);
    /** Ends the handle. Until then, a closed log still tells its offsets. */
    static native void release(long log);

    /** Opens a log on a new simulated machine. Unless `neverSynced` is empty, its disk ignores syncs of files with that ending. */
    static native long openSimulated(long seed, String neverSynced, LogOptions options);
    /** Ends the handle, and returns a new one. */
    static native long restartAfterPowerCut(long log);
    static native void releaseSimulated(long log);

    /** The text of `quorum-state`, or null. */
    static native String readVote(long log);
    static native void writeVote(long log, String json);
    static native void initializeLeaderEpoch(long log, int epoch);
    static native void resign(long log);

    /** Each append waits until it can be read, and returns its first and last offset. */
    static native long[] appendAsLeader(long log, int epoch, byte[] batch);
    static native long[] appendAt(long log, long base, int epoch, byte[] batch);
    /** Null if there was no complete batch. */
    static native long[] appendAsFollower(long log, int epoch, byte[] batches);
    static native void flush(long log);
    static native byte[] read(long log, long from, boolean isCommitted, int bytesMax);

    static native long startOffset(long log);
    static native long endOffset(long log);
    static native long durableEnd(long log);
    static native long highWatermark(long log);
    static native long updateHighWatermark(long log, long offset);
    static native int lastEpoch(long log);
    /** Offset and epoch. */
    static native long[] endOffsetForEpoch(long log, int epoch);
    /** Offset, epoch, and one of VALID, DIVERGING, and SNAPSHOT. */
    static native long[] validate(long log, long offset, int epoch);
    static native long truncateTo(long log, long offset);
    static native long truncateToEndOffset(long log, long offset, int epoch);

    /** Each returns offset and epoch, or null. */
    static native long[] earliestSnapshot(long log);
    static native long[] latestSnapshot(long log);
    static native int snapshotCount(long log);
    /** Negative if the log does not list it. */
    static native long snapshotLength(long log, long offset, int epoch);
    static native byte[] snapshotBytes(long log, long offset, int epoch, long position, int bytesMax);
    /** All batches that `open_snapshot` reads; null if the snapshot was removed. */
    static native byte[] snapshotBatches(long log, long offset, int epoch);
    /** NO_HANDLE if the log has this snapshot or a newer one. */
    static native long createSnapshot(long log, long offset, int epoch);
    /** NO_HANDLE if the log has this snapshot. */
    static native long storeSnapshot(long log, long offset, int epoch, int leader, int leaderEpoch);
    /** One data batch of a created snapshot, or the bytes at `position` of a received one. */
    static native void appendToSnapshot(long snapshot, long position, byte[] bytes);
    /** Ends the handle, also if it throws. False if the snapshot is not needed any more. */
    static native boolean finishSnapshot(long snapshot);
    static native void discardSnapshot(long snapshot);
    static native boolean truncateToLatestSnapshot(long log);
    static native long deleteBefore(long log, long offset, int epoch);
    static native long clean(long log);
}

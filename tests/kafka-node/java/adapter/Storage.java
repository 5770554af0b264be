package kraftlog;

/** Where a log is open. */
public interface Storage {
    /** The handle of the log. A restart changes it. */
    long handle();

    /** Ends the log and opens it again. */
    void restart();

    /** May be called twice. */
    void close();

    /** Closes the log and ends its handle. */
    void release();
}

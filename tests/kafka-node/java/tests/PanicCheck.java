package kraftlog;

import org.junit.jupiter.api.Assertions;

/** A panic in Rust becomes an exception, and the JVM continues. */
public final class PanicCheck {
    private PanicCheck() { }

    public static void main(String[] args) {
        Assertions.assertThrows(InternalError.class, () -> Bridge.endOffset(Bridge.NO_HANDLE));

        Assertions.assertEquals(0, Bridge.endOffset(TestStorages.openNew(1).handle()));
        TestStorages.releaseAll();
        System.out.println("a panic became an InternalError, and the next call worked");
    }
}

import org.apache.kafka.common.utils.internals.Exit;

import java.io.ByteArrayOutputStream;
import java.io.PrintStream;
import java.lang.reflect.InvocationTargetException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;

/** Runs the classes of Kafka's scripts in this process, which saves the start of a JVM for each command. It takes over standard output. */
final class Tools {
    private static final class Exited extends Error {
        private static final long serialVersionUID = 1;
    }

    private final ByteArrayOutputStream output = new ByteArrayOutputStream();
    private Integer status;

    Tools() {
        System.setOut(new PrintStream(output, true, StandardCharsets.UTF_8));
        Exit.setExitProcedure((code, message) -> {
            // A tool may catch the error, and then exit with another status.
            if (status == null) status = code;
            throw new Exited();
        });
    }

    /** Writes the standard output of the tool to a file. Fails unless its exit status is 0. */
    void run(Path file, String className, List<String> arguments) throws Exception {
        output.reset();
        status = null;
        try {
            Class.forName(className).getMethod("main", String[].class).invoke(null, (Object) arguments.toArray(String[]::new));
        } catch (InvocationTargetException e) {
            if (!(e.getCause() instanceof Exited)) throw new IllegalStateException(className + ": " + e.getCause(), e);
        } finally {
            Files.write(file, output.toByteArray());
        }
        if (status != null && status != 0) throw new IllegalStateException(className + " ended with status " + status);
    }
}

import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.util.Arrays;
import java.util.zip.CRC32C;

/** Appends a record on which every controller dies: the removal of a topic that does not exist. */
final class BadRecord {
    private static final int LENGTH_AT = 8;
    private static final int EPOCH_AT = 12;
    private static final int CRC_AT = 17;
    private static final int CRC_FROM = 21;
    private static final int LAST_DELTA_AT = 23;

    private BadRecord() {}

    /** The segment must be the last one of a stopped controller, and not empty. Returns the offset of the record. */
    static long append(Path segment) throws Exception {
        ByteBuffer log = ByteBuffer.wrap(Files.readAllBytes(segment));
        int last = 0;
        for (int at = 0; at < log.limit(); at += EPOCH_AT + log.getInt(at + LENGTH_AT)) last = at;
        long offset = log.getLong(last) + log.getInt(last + LAST_DELTA_AT) + 1;
        long time = System.currentTimeMillis();
        byte[] topicId = new byte[16];
        Arrays.fill(topicId, (byte) 0x11);

        ByteBuffer batch = ByteBuffer.allocate(88);
        batch.putLong(offset).putInt(batch.capacity() - EPOCH_AT).putInt(log.getInt(last + EPOCH_AT)).put((byte) 2).putInt(0);
        batch.putShort((short) 0).putInt(0).putLong(time).putLong(time).putLong(-1).putShort((short) -1).putInt(-1).putInt(1);
        // A record of 26 bytes without a key. Its value of 20 bytes is a RemoveTopicRecord (type 9) of version 0.
        batch.put(new byte[] {52, 0, 0, 0, 1, 40, 1, 9, 0}).put(topicId).put(new byte[] {0, 0});
        CRC32C crc = new CRC32C();
        crc.update(batch.array(), CRC_FROM, batch.capacity() - CRC_FROM);
        batch.putInt(CRC_AT, (int) crc.getValue());
        Files.write(segment, batch.array(), StandardOpenOption.APPEND);
        return offset;
    }
}

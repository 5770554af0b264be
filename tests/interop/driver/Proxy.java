import org.apache.kafka.common.message.DescribeQuorumResponseData;
import org.apache.kafka.common.message.FetchResponseData;
import org.apache.kafka.common.message.FetchSnapshotRequestData;
import org.apache.kafka.common.message.FetchSnapshotResponseData;
import org.apache.kafka.common.protocol.ApiMessage;
import org.apache.kafka.common.protocol.ByteBufferAccessor;
import org.apache.kafka.common.record.internal.MemoryRecords;
import org.apache.kafka.common.record.internal.RecordBatch;
import org.apache.kafka.common.requests.RequestHeader;
import org.apache.kafka.common.requests.RequestUtils;
import org.apache.kafka.common.requests.ResponseHeader;
import org.apache.kafka.common.utils.Utils;

import java.io.ByteArrayOutputStream;
import java.io.DataInputStream;
import java.io.IOException;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.HashMap;
import java.util.Map;

/**
 * Stands between an observer and the controllers on 127.0.0.1, and makes them look like those of a newer Kafka.
 * It passes all records unchanged until the file UPGRADE exists. In the answers, it replaces the ports of the controllers with its own,
 * because the observer connects to the addresses that a leader advertises.
 */
final class Proxy {
    private static final InetAddress LOOPBACK = InetAddress.getLoopbackAddress();
    /** So that a snapshot has several parts, which end inside batches. */
    private static final int SNAPSHOT_PART_BYTES_MAX = 8000;

    private final NewerRecords newer;
    private final Sent sent;
    private final Path upgradeFile;
    private final Map<Integer, Integer> proxyPortOf = new HashMap<>();

    private long sentEnd = 0;
    private long upgradeOffset = Long.MAX_VALUE;

    private Proxy(NewerRecords newer, Sent sent, Path upgradeFile) {
        this.newer = newer;
        this.sent = sent;
        this.upgradeFile = upgradeFile;
    }

    /** Arguments: types|tags SENT UPGRADE PROXY_PORT:CONTROLLER_PORT... It runs until it is killed. */
    static int main(String[] args) throws Exception {
        Thread.setDefaultUncaughtExceptionHandler((thread, error) -> {
            error.printStackTrace();
            System.exit(1);
        });

        Proxy proxy = new Proxy(new NewerRecords(args[0].equals("tags")), new Sent(Path.of(args[1])), Path.of(args[2]));
        for (int i = 3; i < args.length; i++) {
            String[] ports = args[i].split(":");
            proxy.proxyPortOf.put(Integer.parseInt(ports[1]), Integer.parseInt(ports[0]));
        }

        for (Map.Entry<Integer, Integer> ports : proxy.proxyPortOf.entrySet()) {
            ServerSocket listener = new ServerSocket(ports.getValue(), 0, LOOPBACK);
            new Thread(() -> proxy.accept(listener, ports.getKey())).start();
        }
        System.out.println("listening");
        Thread.currentThread().join();
        return 0;
    }

    private void accept(ServerSocket listener, int controllerPort) {
        while (true) {
            try {
                Socket observer = listener.accept();
                new Thread(() -> serve(observer, controllerPort)).start();
            } catch (IOException e) {
                throw new IllegalStateException("cannot accept a connection", e);
            }
        }
    }

    private void serve(Socket observer, int controllerPort) {
        try (observer; Socket controller = new Socket(LOOPBACK, controllerPort)) {
            while (true) writeFrame(observer, answer(readFrame(observer), controller));
        } catch (IOException e) {
            // One side has closed its connection, or the controller is down. The observer tries again.
        }
    }

    private ByteBuffer answer(ByteBuffer request, Socket controller) throws IOException {
        ByteBuffer body = request.duplicate();
        RequestHeader header = RequestHeader.parse(body);
        short version = header.apiVersion();

        ApiMessage response;
        switch (header.apiKey()) {
            case FETCH:
                response = changeFetch(new FetchResponseData(ask(controller, header, request), version));
                break;
            case FETCH_SNAPSHOT:
                response = fetchSnapshot(controller, header, new FetchSnapshotRequestData(new ByteBufferAccessor(body), version));
                break;
            case DESCRIBE_QUORUM:
                response = changeQuorum(new DescribeQuorumResponseData(ask(controller, header, request), version));
                break;
            default:
                writeFrame(controller, request);
                return readFrame(controller);
        }

        ResponseHeader responseHeader = header.toResponseHeader();
        return RequestUtils.serialize(responseHeader.data(), responseHeader.headerVersion(), response, version);
    }

    private DescribeQuorumResponseData changeQuorum(DescribeQuorumResponseData response) {
        response.nodes().forEach(node -> node.listeners().forEach(listener -> listener.setPort(proxyPortOf.get(listener.port()))));
        return response;
    }

    private FetchResponseData changeFetch(FetchResponseData response) {
        response.nodeEndpoints().forEach(node -> node.setPort(proxyPortOf.get(node.port())));

        for (var topic : response.responses()) {
            for (var partition : topic.partitions()) {
                if (partition.records() == null) continue;

                ByteArrayOutputStream batches = new ByteArrayOutputStream();
                for (RecordBatch batch : ((MemoryRecords) partition.records()).batches()) batches.writeBytes(changeBatch(batch));
                partition.setRecords(MemoryRecords.readableRecords(ByteBuffer.wrap(batches.toByteArray())));
            }
        }
        return response;
    }

    /** A change moves all later bytes, so the proxy fetches the whole snapshot for each part that the observer asks for. */
    private FetchSnapshotResponseData fetchSnapshot(Socket controller, RequestHeader header, FetchSnapshotRequestData request) throws IOException {
        var asked = request.topics().get(0).partitions().get(0);
        int position = Math.toIntExact(asked.position());

        ByteArrayOutputStream original = new ByteArrayOutputStream();
        while (true) {
            asked.setPosition(original.size());
            ByteBuffer frame = RequestUtils.serialize(header.data(), header.headerVersion(), request, header.apiVersion());
            var response = new FetchSnapshotResponseData(ask(controller, header, frame), header.apiVersion());
            response.nodeEndpoints().forEach(node -> node.setPort(proxyPortOf.get(node.port())));
            if (response.errorCode() != 0) return response;

            var part = response.topics().get(0).partitions().get(0);
            if (part.errorCode() != 0) return response;

            original.writeBytes(Utils.toArray(((MemoryRecords) part.unalignedRecords()).buffer()));
            if (original.size() < part.size()) continue;

            byte[] changed = changeSnapshot(asked.snapshotId().endOffset(), asked.snapshotId().epoch(), original.toByteArray());
            int length = Math.min(changed.length - position, Math.min(request.maxBytes(), SNAPSHOT_PART_BYTES_MAX));
            part.setSize(changed.length).setPosition(position);
            part.setUnalignedRecords(MemoryRecords.readableRecords(ByteBuffer.wrap(changed, position, length).slice()));
            return response;
        }
    }

    private synchronized byte[] changeBatch(RecordBatch batch) {
        byte[] bytes = hasNewerRecords(batch.nextOffset()) ? newer.logBatch(batch) : NewerRecords.bytes(batch);
        sent.addBatch(batch, bytes);
        return bytes;
    }

    private synchronized byte[] changeSnapshot(long endOffset, int epoch, byte[] original) {
        byte[] bytes = hasNewerRecords(endOffset) ? newer.snapshot(original) : original;
        sent.addSnapshot(endOffset, epoch, bytes);
        return bytes;
    }

    /** The upgrade comes after all that was sent, so that a batch has the same bytes each time. */
    private boolean hasNewerRecords(long endOffset) {
        if (upgradeOffset == Long.MAX_VALUE && Files.exists(upgradeFile)) {
            upgradeOffset = sentEnd;
            System.out.println("upgraded at offset " + upgradeOffset);
        }
        sentEnd = Math.max(sentEnd, endOffset);
        return endOffset > upgradeOffset;
    }

    /** Returns the body of the response. */
    private static ByteBufferAccessor ask(Socket controller, RequestHeader header, ByteBuffer request) throws IOException {
        writeFrame(controller, request);
        ByteBuffer response = readFrame(controller);
        ResponseHeader.parse(response, header.toResponseHeader().headerVersion());
        return new ByteBufferAccessor(response);
    }

    private static ByteBuffer readFrame(Socket socket) throws IOException {
        DataInputStream input = new DataInputStream(socket.getInputStream());
        byte[] frame = new byte[input.readInt()];
        input.readFully(frame);
        return ByteBuffer.wrap(frame);
    }

    private static void writeFrame(Socket socket, ByteBuffer frame) throws IOException {
        int length = frame.remaining();
        socket.getOutputStream().write(ByteBuffer.allocate(4 + length).putInt(length).put(frame.duplicate()).array());
    }
}

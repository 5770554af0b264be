import java.io.ByteArrayInputStream;
import java.io.OutputStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.KeyFactory;
import java.security.KeyStore;
import java.security.PrivateKey;
import java.security.cert.Certificate;
import java.security.cert.CertificateFactory;
import java.security.spec.PKCS8EncodedKeySpec;
import java.util.Base64;
import java.util.Scanner;

/**
 * Writes key stores with the class that keytool uses. Each line of the input is `FILE TYPE STORE_PASSWORD KEY_PASSWORD ALIAS=PEM...`.
 * A PEM file that begins with a PKCS8 key gives a key with its chain. Any other gives a trusted certificate.
 */
public final class Stores {
    public static void main(String[] args) throws Exception {
        Scanner lines = new Scanner(System.in, "UTF-8");
        while (lines.hasNextLine()) {
            String[] words = lines.nextLine().split(" ");
            KeyStore store = KeyStore.getInstance(words[1]);
            store.load(null, null);
            for (int i = 4; i < words.length; i++) {
                String[] entry = words[i].split("=");
                add(store, entry[0], Files.readString(Path.of(entry[1])), words[3]);
            }
            try (OutputStream out = Files.newOutputStream(Path.of(words[0]))) {
                store.store(out, words[2].toCharArray());
            }
        }
    }

    private static void add(KeyStore store, String alias, String pem, String password) throws Exception {
        byte[] certificates = pem.substring(pem.indexOf("-----BEGIN CERTIFICATE")).getBytes();
        Certificate[] chain = CertificateFactory.getInstance("X.509").generateCertificates(new ByteArrayInputStream(certificates)).toArray(new Certificate[0]);
        if (!pem.startsWith("-----BEGIN PRIVATE KEY")) {
            store.setCertificateEntry(alias, chain[0]);
            return;
        }
        byte[] encoded = Base64.getMimeDecoder().decode(pem.split("-----")[2]);
        PrivateKey key = KeyFactory.getInstance(chain[0].getPublicKey().getAlgorithm()).generatePrivate(new PKCS8EncodedKeySpec(encoded));
        store.setKeyEntry(alias, key, password.toCharArray(), chain);
    }
}

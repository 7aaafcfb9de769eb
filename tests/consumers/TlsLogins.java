import java.io.*;
import java.net.*;
import java.nio.charset.StandardCharsets;
import java.nio.file.*;
import java.security.*;
import java.util.*;
import javax.crypto.spec.PBEParameterSpec;
import javax.net.ssl.*;
import org.apache.kafka.common.config.AbstractConfig;
import org.apache.kafka.common.config.ConfigDef;
import org.apache.kafka.common.security.ssl.DefaultSslEngineFactory;
import org.bouncycastle.jce.provider.BouncyCastleProvider;

/**
 * Nodes and a client with the TLS code of Kafka. Answers each line of standard input with one line:
 * "listen FILE" with a port, "login FILE PORT" and "user" with the last user of any node, and "write KIND" with "ok".
 */
public class TlsLogins {
    static final char[] PASSWORD = "hushhush".toCharArray();
    static final InetAddress LOCAL = InetAddress.getLoopbackAddress();
    static volatile String user = "none";

    public static void main(String[] args) throws IOException {
        var input = new BufferedReader(new InputStreamReader(System.in));
        for (String line; (line = input.readLine()) != null; ) {
            try {
                System.out.println(answer(line.split(" ")));
            } catch (Exception error) {
                System.out.println("error: " + error.toString().replace('\n', ' '));
            }
        }
        System.exit(0);
    }

    static String answer(String[] words) throws Exception {
        switch (words[0]) {
            case "listen": return listen(words[1]);
            case "write": return write(words[1]);
            case "login": login(words[1], Integer.parseInt(words[2]));
        }
        String last = user;
        user = "none";
        return last;
    }

    static Properties properties(String file) throws IOException {
        var properties = new Properties();
        properties.load(new StringReader(Files.readString(Path.of(file))));
        return properties;
    }

    static SSLContext context(String file) throws IOException {
        var factory = new DefaultSslEngineFactory();
        factory.configure(new AbstractConfig(new ConfigDef().withClientSslSupport(), properties(file), false).values());
        return factory.sslContext();
    }

    static String listen(String file) throws IOException {
        var server = (SSLServerSocket) bind(context(file).getServerSocketFactory());
        server.setNeedClientAuth(true);
        String cipher = properties(file).getProperty("ssl.cipher.suites");
        if (cipher != null) server.setEnabledCipherSuites(new String[] {cipher});
        new Thread(() -> {
            while (true) {
                try (var socket = (SSLSocket) server.accept()) {
                    socket.startHandshake();
                    user = socket.getSession().getPeerPrincipal().getName();
                } catch (IOException rejected) {
                    // The client reports the reason.
                }
            }
        }).start();
        return Integer.toString(server.getLocalPort());
    }

    /** Below the ports of the tests on real Kafka. */
    static ServerSocket bind(SSLServerSocketFactory factory) throws IOException {
        for (int port = 12_000; ; port++) {
            try {
                return factory.createServerSocket(port, 0, LOCAL);
            } catch (BindException inUse) {
                if (port == 13_000) throw inUse;
            }
        }
    }

    static void login(String file, int port) throws IOException {
        try (var socket = (SSLSocket) context(file).getSocketFactory().createSocket("127.0.0.1", port)) {
            var parameters = socket.getSSLParameters();
            parameters.setEndpointIdentificationAlgorithm("https");
            socket.setSSLParameters(parameters);
            // Ends when the node has recorded the user.
            socket.getInputStream().read();
        }
    }

    /** Writes the key of ops.p12 and the root certificate to the file "store", as keytool can't. */
    static String write(String kind) throws Exception {
        var source = KeyStore.getInstance(new File("ops.p12"), PASSWORD);
        var entry = (KeyStore.PrivateKeyEntry) source.getEntry("ops", new KeyStore.PasswordProtection(PASSWORD));
        var store = switch (kind) {
            case "bouncy-castle" -> KeyStore.getInstance("PKCS12", new BouncyCastleProvider());
            case "bcfks" -> KeyStore.getInstance("BCFKS", new BouncyCastleProvider());
            case "cert-manager", "empty-password" -> KeyStore.getInstance("JKS");
            default -> KeyStore.getInstance("PKCS12");
        };
        char[] password = switch (kind) {
            case "empty-password" -> new char[0];
            // Java omits the final zero for this password, as .NET does for the empty one.
            case "no-password" -> new char[1];
            default -> PASSWORD;
        };
        var protection = switch (kind) {
            case "key-password" -> new KeyStore.PasswordProtection("hushhush-key".toCharArray());
            case "long-salt" -> new KeyStore.PasswordProtection(
                password, "PBEWithHmacSHA384AndAES_128", new PBEParameterSpec(new byte[48], 99));
            default -> new KeyStore.PasswordProtection(password);
        };
        if (kind.equals("no-password")) System.setProperty("keystore.pkcs12.legacy", "");
        store.load(null, null);
        store.setEntry("ops", entry, protection);
        var chain = entry.getCertificateChain();
        store.setCertificateEntry("root", chain[chain.length - 1]);
        var bytes = new ByteArrayOutputStream();
        store.store(bytes, password);
        System.clearProperty("keystore.pkcs12.legacy");
        Files.write(Path.of("store"), kind.equals("cert-manager") ? withTypeX509(bytes.toByteArray()) : bytes.toByteArray());
        return "ok";
    }

    /** cert-manager calls the type of a certificate X509. */
    static byte[] withTypeX509(byte[] jks) throws GeneralSecurityException {
        String body = new String(jks, 0, jks.length - 20, StandardCharsets.ISO_8859_1).replace("\0\5X.509", "\0\4X509");
        var digest = MessageDigest.getInstance("SHA-1");
        digest.update(new String(PASSWORD).getBytes(StandardCharsets.UTF_16BE));
        digest.update(("Mighty Aphrodite" + body).getBytes(StandardCharsets.ISO_8859_1));
        return (body + new String(digest.digest(), StandardCharsets.ISO_8859_1)).getBytes(StandardCharsets.ISO_8859_1);
    }
}

import java.io.*;
import java.nio.charset.StandardCharsets;
import java.nio.file.*;
import java.security.URIParameter;
import java.security.cert.*;
import java.util.*;
import java.util.stream.Collectors;
import javax.security.auth.login.*;
import org.apache.kafka.common.config.*;
import org.apache.kafka.common.config.types.Password;
import org.apache.kafka.common.security.JaasContext;
import org.apache.kafka.common.security.ssl.*;

/**
 * Kafka's own readers of logins. Each line of standard input has a question and its texts in Base64. Each answer is a line
 * in Base64, or "refused!".
 */
public class Logins {
    public static void main(String[] args) throws IOException {
        var input = new BufferedReader(new InputStreamReader(System.in));
        for (String line; (line = input.readLine()) != null; ) {
            String[] words = line.split(" ", -1);
            List<String> texts = Arrays.stream(words).skip(1)
                .map(word -> new String(Base64.getDecoder().decode(word), StandardCharsets.UTF_8)).toList();
            try {
                System.out.println(Base64.getEncoder().encodeToString(answer(words[0], texts).getBytes(StandardCharsets.UTF_8)));
            } catch (Exception refusal) {
                System.out.println("refused!");
            }
        }
    }

    static String answer(String question, List<String> texts) throws Exception {
        String text = texts.get(0);
        return switch (question) {
            case "line" -> options(JaasContext.loadClientContext(Map.of("sasl.jaas.config", new Password(text))).configurationEntries());
            case "file" -> section(text);
            case "rules" -> SslPrincipalMapper.fromRules(text).getName(texts.get(1));
            case "subject" -> subject(text);
            case "stores" -> open(text);
            default -> throw new AssertionError(question);
        };
    }

    static String options(List<AppConfigurationEntry> modules) {
        return modules.stream().flatMap(module -> module.getOptions().entrySet().stream())
            .map(option -> Objects.toString(option.getKey(), "") + "=" + option.getValue())
            .sorted().collect(Collectors.joining("\n"));
    }

    static String section(String text) throws Exception {
        Path file = Files.writeString(Path.of("jaas.conf"), text);
        var all = Configuration.getInstance("JavaLoginConfig", new URIParameter(file.toUri()));
        var modules = all.getAppConfigurationEntry("KafkaServer");
        return modules == null ? "" : options(List.of(modules));
    }

    static String subject(String file) throws Exception {
        try (var bytes = new FileInputStream(file)) {
            var certificate = (X509Certificate) CertificateFactory.getInstance("X.509").generateCertificate(bytes);
            return certificate.getSubjectX500Principal().getName();
        }
    }

    /** Without a key or with an empty truststore, a listener starts, but fails its handshakes. */
    static String open(String text) throws Exception {
        var properties = new Properties();
        properties.load(new StringReader(text));
        var factory = new DefaultSslEngineFactory();
        factory.configure(new AbstractConfig(new ConfigDef().withClientSslSupport(), properties, false).values());
        if (factory.truststore() != null && factory.truststore().size() == 0) throw new IllegalStateException("no certificate");
        for (String alias : Collections.list(factory.keystore().aliases())) {
            if (factory.keystore().isKeyEntry(alias)) return "";
        }
        throw new IllegalStateException("no key");
    }
}

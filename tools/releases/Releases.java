import java.io.File;
import java.io.FileInputStream;
import java.io.InputStream;
import java.io.PrintStream;
import java.lang.reflect.InvocationTargetException;
import java.lang.reflect.Method;
import java.lang.reflect.Modifier;
import java.math.BigDecimal;
import java.math.RoundingMode;
import java.net.URL;
import java.net.URLClassLoader;
import java.util.*;
import java.util.jar.JarEntry;
import java.util.jar.JarFile;
import java.util.stream.Collectors;

/**
 * Compares what releases of Kafka accept in a properties file, by asking the parser of each release.
 *
 *   java Releases.java table FOLDER VERSION...               the tables of kraft-check, oldest release first
 *   java Releases.java limits FOLDER VERSION...              the values that each release accepts
 *   java Releases.java parse FOLDER VERSION FILE...          whether this release accepts each file
 *   java Releases.java cases FOLDER SEED COUNT OLD-NEW...    random settings that OLD accepts, and whether NEW does
 */
public class Releases {
    private static final PrintStream OUT = System.out;
    private static final String NONSENSE = "no-such-word";
    private static final String LISTENER = "CONTROLLER";
    /** Depend on others in the file below, so their limits say nothing about a release. */
    private static final Set<String> IDENTITY = Set.of("node.id", "broker.id", "process.roles", "controller.quorum.voters",
        "zookeeper.connect", "reserved.broker.max.id", "broker.id.generation.enable", "inter.broker.protocol.version");

    /**
     * Accepted with every value until 4.2 refuses an empty entry. Earlier releases hide it, and most clusters on Kubernetes
     * have it, so that a person would have to confirm it for nothing.
     */
    private static final String PROVIDERS = "config.providers";

    public static void main(String[] arguments) throws Exception {
        // Logging libraries write to the standard output.
        System.setOut(System.err);
        Iterator<String> rest = Arrays.asList(arguments).iterator();
        String command = rest.next();
        File folder = new File(rest.next());
        List<Release> releases = new ArrayList<>();
        if (command.equals("table")) {
            while (rest.hasNext()) releases.add(new Release(folder, rest.next()));
            new Table(releases).print();
        } else if (command.equals("limits")) {
            Limits limits = new Limits();
            while (rest.hasNext()) limits.add(new Release(folder, rest.next()));
            limits.print();
        } else if (command.equals("parse")) {
            Release release = new Release(folder, rest.next());
            while (rest.hasNext()) OUT.println(release.judge(new File(rest.next())));
        } else {
            long seed = Long.parseLong(rest.next());
            int count = Integer.parseInt(rest.next());
            Map<String, Release> loaded = new HashMap<>();
            while (rest.hasNext()) {
                String[] versions = rest.next().split("-");
                for (String version : versions) {
                    if (!loaded.containsKey(version)) loaded.put(version, new Release(folder, version));
                }
                cases(loaded.get(versions[0]), loaded.get(versions[1]), seed, count);
            }
        }
    }

    /** A release in its own class loader. */
    static final class Release {
        final String version;
        final List<File> jars;
        final URLClassLoader loader;
        final Method fromProps;
        /** Type, default and validator of each setting. */
        final Map<String, Key> keys = new TreeMap<>();

        Release(File folder, String version) throws Exception {
            this.version = version;
            // Without a logging library, nothing is logged.
            File[] files = new File(folder, "jars-" + version).listFiles(
                (parent, name) -> name.endsWith(".jar") && !name.matches("(log4j-core|log4j-slf4j|slf4j-reload4j).*"));
            if (files == null) throw new IllegalArgumentException("no jars of " + version + ": run tests/jars.sh " + version);
            jars = List.of(files);
            URL[] urls = new URL[files.length];
            for (int i = 0; i < files.length; i++) urls[i] = files[i].toURI().toURL();
            loader = new URLClassLoader(urls, ClassLoader.getPlatformClassLoader());
            Thread.currentThread().setContextClassLoader(loader);
            fromProps = loader.loadClass("kafka.server.KafkaConfig").getMethod("fromProps", Properties.class, boolean.class);
            if (parse(file(hasZookeeper())) == null) throw new IllegalStateException(version + " refuses the usual file");
            Object definition = definition();
            Map<?, ?> all = (Map<?, ?>) definition.getClass().getMethod("configKeys").invoke(definition);
            for (Map.Entry<?, ?> entry : all.entrySet()) keys.put((String) entry.getKey(), new Key(entry.getValue()));
        }

        private Object definition() throws Exception {
            for (String[] place : new String[][] {{"org.apache.kafka.server.config.AbstractKafkaConfig", "CONFIG_DEF"},
                {"kafka.server.KafkaConfig", "configDef"}, {"kafka.server.KafkaConfig$", "configDef"},
                {"kafka.server.KafkaConfig$", "kafka$server$KafkaConfig$$configDef"}}) {
                try {
                    Class<?> type = loader.loadClass(place[0]);
                    Object self = place[0].endsWith("$") ? type.getField("MODULE$").get(null) : null;
                    try {
                        return type.getField(place[1]).get(self);
                    } catch (NoSuchFieldException e) {
                        Method method = type.getDeclaredMethod(place[1]);
                        method.setAccessible(true);
                        return method.invoke(self);
                    }
                } catch (ClassNotFoundException | NoSuchMethodException e) {
                    // Other releases have it elsewhere.
                }
            }
            throw new IllegalStateException(version + ": the definition of the settings isn't where it was");
        }

        boolean hasZookeeper() {
            return !version.startsWith("4.");
        }

        /** A node that starts. */
        Properties file(boolean zookeeper) {
            Properties file = new Properties();
            file.put("listeners", zookeeper ? "PLAINTEXT://127.0.0.1:9092" : "PLAINTEXT://127.0.0.1:9092,CONTROLLER://127.0.0.1:9093");
            file.put("advertised.listeners", "PLAINTEXT://127.0.0.1:9092");
            file.put("log.dirs", "/data");
            if (zookeeper) {
                file.put("broker.id", "1");
                file.put("zookeeper.connect", "127.0.0.1:2181");
            } else {
                file.put("node.id", "1");
                file.put("process.roles", "broker,controller");
                file.put("controller.quorum.voters", "1@127.0.0.1:9093");
                file.put("controller.listener.names", "CONTROLLER");
                file.put("listener.security.protocol.map", "PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT,SSL:SSL");
            }
            return file;
        }

        /** The parsed configuration, or null if the release refuses the file. */
        Object parse(Properties file) throws Exception {
            Thread.currentThread().setContextClassLoader(loader);
            try {
                return fromProps.invoke(null, file, false);
            } catch (InvocationTargetException e) {
                return null;
            }
        }

        /** "accepted", or Kafka's error in one line. */
        String judge(File path) throws Exception {
            Properties file = new Properties();
            try (InputStream input = new FileInputStream(path)) {
                file.load(input);
                Object config = fromProps.invoke(null, file, false);
                // A node parses the lines of a listener when it opens it, or connects to the controllers.
                Method ofListener = config.getClass().getMethod("valuesWithPrefixOverride", String.class);
                String controller = file.getProperty("controller.listener.names", "").split(",", -1)[0];
                for (String listener : (file.getProperty("listeners", "") + "," + controller).split(",")) {
                    ofListener.invoke(config, "listener.name." + listener.split(":", -1)[0].trim().toLowerCase() + ".");
                }
                return "accepted";
            } catch (InvocationTargetException e) {
                return e.getCause().toString().replace('\n', ' ');
            }
        }

        boolean accepts(boolean zookeeper, String name, String value) throws Exception {
            Properties file = file(zookeeper);
            file.put(name, value);
            return parse(file) != null;
        }

        /** Classes that can be the value of a setting. */
        Set<String> plugins() throws Exception {
            List<Class<?>> interfaces = new ArrayList<>();
            for (String name : List.of("org.apache.kafka.common.Configurable", "kafka.metrics.KafkaMetricsReporter",
                "org.apache.kafka.common.security.auth.AuthenticateCallbackHandler")) {
                try {
                    interfaces.add(loader.loadClass(name));
                } catch (ClassNotFoundException e) {
                    // Not in every release.
                }
            }
            Set<String> found = new TreeSet<>();
            for (File jar : jars) {
                if (!jar.getName().startsWith("kafka")) continue;
                try (JarFile file = new JarFile(jar)) {
                    for (JarEntry entry : Collections.list(file.entries())) {
                        if (!entry.getName().endsWith(".class")) continue;
                        String name = entry.getName().replace('/', '.').replaceAll("\\.class$", "");
                        try {
                            Class<?> type = Class.forName(name, false, loader);
                            boolean isUsable = Modifier.isPublic(type.getModifiers()) && !Modifier.isAbstract(type.getModifiers());
                            if (isUsable && interfaces.stream().anyMatch(it -> it.isAssignableFrom(type))) {
                                type.getConstructor();
                                found.add(name);
                            }
                        } catch (LinkageError | ReflectiveOperationException e) {
                            // Needs a library that isn't installed, or arguments.
                        }
                    }
                }
            }
            return found;
        }
    }

    static final class Key {
        final String type;
        final Object defaultValue;
        final String validator;

        Key(Object key) throws Exception {
            Class<?> shape = key.getClass();
            type = shape.getField("type").get(key).toString();
            Object value = shape.getField("defaultValue").get(key);
            // ConfigDef.NO_DEFAULT_VALUE
            defaultValue = value != null && value.getClass() == Object.class ? null : value;
            validator = String.valueOf(shape.getField("validator").get(key));
        }

        boolean isNumber() {
            return List.of("INT", "LONG", "SHORT", "DOUBLE").contains(type);
        }

        String text() {
            if (defaultValue == null) return "";
            if (defaultValue instanceof Collection<?> list) return list.stream().map(String::valueOf).collect(Collectors.joining(","));
            return defaultValue instanceof Class<?> type ? type.getName() : defaultValue.toString();
        }
    }

    /** What changed from release to release, as Rust. */
    static final class Table {
        final List<Release> releases;
        /** Possible values of each setting that isn't a number. */
        final Map<String, Set<String>> words = new HashMap<>();
        final Map<String, List<Accepted>> accepted = new HashMap<>();
        /** The last line of each setting. */
        final Map<String, String> refusals = new HashMap<>();
        final List<String> refused = new ArrayList<>(), added = new ArrayList<>(), removed = new ArrayList<>(), classes = new ArrayList<>();

        Table(List<Release> releases) throws Exception {
            this.releases = releases;
            for (Release release : releases) {
                release.keys.forEach((name, key) -> {
                    Set<String> own = words.computeIfAbsent(name, it -> new TreeSet<>());
                    // The validators of fixed words print them all: [PLAINTEXT, SSL]
                    if (key.validator.contains("[")) {
                        own.addAll(List.of(key.validator.replaceAll("^[^\\[]*\\[|\\].*$", "").split(",\\s*")));
                    }
                    own.addAll(List.of(key.text().split(",")));
                });
            }
            List<Release> withZookeeper = releases.stream().filter(Release::hasZookeeper).toList();
            compare(withZookeeper, true);
            compare(releases.subList(withZookeeper.size() - 1, releases.size()), false);
        }

        /** In KRaft mode, the file of a node differs, so these releases are compared separately. */
        private void compare(List<Release> releases, boolean zookeeper) throws Exception {
            for (int i = 0; i < releases.size(); i++) {
                Release release = releases.get(i);
                // Earlier releases of Kafka 2 are where an upgrade begins, never where it ends.
                boolean isTarget = i > 0 && !release.version.startsWith("2.");
                String since = "(" + release.version.replaceAll("\\.\\d+$", "").replace(".", ", ") + ")";
                for (Map.Entry<String, Key> entry : release.keys.entrySet()) {
                    String name = entry.getKey();
                    if (dependsOnRole(name, zookeeper) || List.of("PASSWORD", "BOOLEAN").contains(entry.getValue().type)) continue;
                    Accepted now = entry.getValue().isNumber() ? numbers(release, zookeeper, name) : words(release, zookeeper, name);
                    List<Accepted> earlier = accepted.computeIfAbsent(name, it -> new ArrayList<>());
                    // Depends on the role of the node.
                    if (i == 0 && !earlier.isEmpty() && !earlier.get(earlier.size() - 1).equals(now)) earlier.clear();
                    String refusal = now.refused(earlier);
                    if (isTarget && !refusal.equals(refusals.getOrDefault(name, ""))) {
                        refusals.put(name, refusal);
                        refused.add("(" + since + ", " + quote(name) + ", &[" + refusal + "])");
                    }
                    earlier.add(now);
                }
                if (i == 0) continue;
                Release old = releases.get(i - 1);
                for (String name : release.keys.keySet()) {
                    if (!isTarget || old.keys.containsKey(name) || release.keys.get(name).type.equals("PASSWORD")) continue;
                    // An old release accepts every value of a setting that it doesn't know.
                    boolean isLimited = false;
                    for (String value : List.of(NONSENSE, "", NONSENSE + ",")) {
                        isLimited |= old.accepts(zookeeper, name, value) && !release.accepts(zookeeper, name, value);
                    }
                    if (isLimited && !name.equals(PROVIDERS)) added.add("(" + since + ", " + quote(name) + ")");
                }
                for (String name : old.keys.keySet()) {
                    if (!release.keys.containsKey(name)) removed.add("(" + since + ", " + quote(name) + ")");
                }
                Set<String> there = release.plugins();
                for (String name : old.plugins()) {
                    if (there.contains(name) || name.contains("$") || name.startsWith("kafka.tools.")) continue;
                    String end = name.substring(name.lastIndexOf('.'));
                    String moved = there.stream().filter(it -> it.endsWith(end)).findFirst().map(it -> "Some(" + quote(it) + ")").orElse("None");
                    classes.add("(" + since + ", " + quote(name) + ", " + moved + ")");
                }
            }
        }

        void print() throws Exception {
            OUT.println("// Written by tools/releases/generate.sh from the classes of " + releases.stream().map(it -> it.version).collect(Collectors.joining(", ")) + ".\n");
            String rows = String.join("", refused);
            String used = List.of("Empty,", "EmptyEntry", "OtherThan", "Outside", "Repeated", "Words").stream()
                .filter(rows::contains).map(it -> it.replace(",", "")).collect(Collectors.joining(", "));
            OUT.println("use super::Refused::{self, " + used + "};\n");
            array("Levels of `metadata.version`, with their names.", "LEVELS: &[(i16, &str)]", levels());
            array("What a release refuses, although an earlier one accepts it. The last line of a setting counts.",
                "REFUSED: &[((u8, u8), &str, &[Refused])]", refused);
            array("Settings that earlier releases don't know, and accept with every value.", "ADDED: &[((u8, u8), &str)]", added);
            array("Settings that a release no longer has.", "REMOVED: &[((u8, u8), &str)]", removed);
            array("Classes that a release no longer has, and where they are now.", "REMOVED_CLASSES: &[((u8, u8), &str, Option<&str>)]", classes);
        }

        private static void array(String comment, String declaration, List<String> rows) {
            OUT.println("/// " + comment + "\n#[rustfmt::skip]\npub static " + declaration + " = &[");
            for (String row : rows) OUT.println("    " + row + ",");
            OUT.println("];\n");
        }

        private List<String> levels() throws Exception {
            TreeMap<Short, String> levels = new TreeMap<>();
            for (Release release : releases) {
                Class<?> type;
                try {
                    type = release.loader.loadClass("org.apache.kafka.server.common.MetadataVersion");
                } catch (ClassNotFoundException e) {
                    continue;
                }
                // Later versions are in development.
                Method level = type.getMethod("featureLevel");
                Object latest = Arrays.stream(type.getFields()).anyMatch(it -> it.getName().equals("LATEST_PRODUCTION"))
                    ? type.getField("LATEST_PRODUCTION").get(null) : type.getMethod("latestProduction").invoke(null);
                for (Object version : type.getEnumConstants()) {
                    short own = (short) level.invoke(version);
                    if (own > 0 && own <= (short) level.invoke(latest)) levels.put(own, type.getMethod("version").invoke(version).toString());
                }
            }
            return levels.entrySet().stream().map(it -> "(" + it.getKey() + ", " + quote(it.getValue()) + ")").toList();
        }

        private Accepted words(Release release, boolean zookeeper, String name) throws Exception {
            Set<String> values = new TreeSet<>(), lists = new TreeSet<>(), repeated = new TreeSet<>();
            Set<String> candidates = new TreeSet<>(words.get(name));
            candidates.addAll(List.of("", NONSENSE, LISTENER));
            String own = release.file(zookeeper).getProperty(name);
            if (own != null) candidates.add(own);
            String usual = release.keys.get(name).text();
            for (String value : candidates) {
                // Some words are only accepted next to the default.
                boolean isAccepted = release.accepts(zookeeper, name, value)
                    || !value.isEmpty() && !usual.isEmpty() && release.accepts(zookeeper, name, usual + "," + value);
                if (!isAccepted) continue;
                values.add(value);
                if (value.isEmpty()) continue;
                if (release.accepts(zookeeper, name, value + ",")) lists.add(value);
                if (release.accepts(zookeeper, name, value + "," + value)) repeated.add(value);
            }
            return new Words(values, lists, repeated);
        }
    }

    /** The types and limits of the values in each release, and its classes, as Rust. */
    static final class Limits {
        /** In the order of DescribeConfigsResponse.ConfigType. */
        static final List<String> TYPES = List.of("UNKNOWN", "BOOLEAN", "STRING", "INT", "SHORT", "LONG", "DOUBLE", "LIST");
        final Map<String, String> last = new HashMap<>();
        final List<String> values = new ArrayList<>(), orders = new ArrayList<>();
        final Set<String> classes = new TreeSet<>();

        void add(Release release) throws Exception {
            String since = "(" + release.version.replaceAll("\\.\\d+$", "").replace(".", ", ") + ")";
            Map<String, Numbers> numbers = new TreeMap<>();
            for (String name : release.keys.keySet()) {
                if (release.keys.get(name).isNumber() && !IDENTITY.contains(name)) numbers.put(name, numbers(release, false, name));
            }
            Set<String> dependent = addOrders(release, since, numbers);
            for (String name : release.keys.keySet()) {
                Key key = release.keys.get(name);
                String refused = dependent.contains(name) || key.isNumber() && IDENTITY.contains(name) ? outside(ownRange(key))
                    : key.isNumber() ? outside(numbers.get(name).text()) : words(release, name);
                if (refused.isEmpty() && !key.isNumber() && !key.type.equals("BOOLEAN") && !last.containsKey(name)) continue;
                addRow(values, since, name, quote(name) + ", " + TYPES.indexOf(key.type) + ", &[" + refused + "]");
            }
            release.plugins().stream().filter(it -> !it.contains("$") && !it.contains(".tools.")).forEach(it -> classes.add(quote(it)));
        }

        private void addRow(List<String> rows, String since, String key, String row) {
            if (!row.equals(last.put(key, row))) rows.add("(" + since + ", " + row + ")");
        }

        /** A limit is the default of another setting if it moves with that setting. Returns the names on both sides. */
        private Set<String> addOrders(Release release, String since, Map<String, Numbers> numbers) throws Exception {
            Set<String> dependent = new HashSet<>();
            for (String low : numbers.keySet()) {
                for (String high : numbers.keySet()) {
                    if (low.equals(high) || !(release.keys.get(low).defaultValue instanceof Number one)
                        || !(release.keys.get(high).defaultValue instanceof Number other)) continue;
                    long a = one.longValue(), b = other.longValue();
                    double[] ofLow = numbers.get(low).highest(), ofHigh = numbers.get(high).highest();
                    boolean limitsLow = b - ofLow[1] >= 0 && b - ofLow[1] <= 1 && accepts(release, low, b + 1, high, b + 2);
                    boolean limitsHigh = ofHigh[0] - a >= 0 && ofHigh[0] - a <= 1 && accepts(release, low, a - 2, high, a - 1)
                        && !accepts(release, low, a, high, a - 1);
                    if (!limitsLow && !limitsHigh) continue;
                    long gap = (long) (limitsLow ? b - ofLow[1] : ofHigh[0] - a);
                    // Such a value switches the upper setting off.
                    String off = !release.accepts(false, high, "-1") ? "i64::MIN" : release.accepts(false, high, "0") ? "0" : "-1";
                    addRow(orders, since, low + " " + high,
                        "Order { low: (" + quote(low) + ", " + a + "), high: (" + quote(high) + ", " + b + "), gap: " + gap + ", off: " + off + " }");
                    dependent.addAll(List.of(low, high));
                }
            }
            return dependent;
        }

        private static boolean accepts(Release release, String one, long a, String other, long b) throws Exception {
            Properties file = release.file(false);
            file.putAll(Map.of(one, Long.toString(a), other, Long.toString(b)));
            return release.parse(file) != null;
        }

        /** A validator prints [1,...] or [1,...,9]. */
        private static String ownRange(Key key) {
            if (!key.validator.matches("\\[-?\\d+,\\.\\.\\.(,\\d+)?\\]")) return "";
            String[] ends = key.validator.replaceAll("[\\[\\]]", "").split(",");
            return "(" + ends[0] + ".0, " + (ends.length > 2 ? ends[2] + ".0" : "f64::MAX") + ")";
        }

        private static String outside(String intervals) {
            return intervals.isEmpty() || intervals.equals("(f64::MIN, f64::MAX)") ? "" : "Outside(&[" + intervals + "])";
        }

        private static String words(Release release, String name) throws Exception {
            Key key = release.keys.get(name);
            // A version has more spellings than its validator prints.
            if (!key.validator.contains("[") || IDENTITY.contains(name) || name.endsWith(".version")) return "";
            List<String> words = List.of(key.validator.replaceAll("^[^\\[]*\\[|\\].*$", "").split(",\\s*"));
            String usual = key.text().isEmpty() ? words.get(0) : key.text();
            boolean ignoresCase = release.accepts(false, name, usual.toUpperCase()) && release.accepts(false, name, usual.toLowerCase());
            String others = (ignoresCase ? "OtherThanAnyCase" : "OtherThan") + "(&[" + Words.quoted(new TreeSet<>(words)) + "])";
            return others + (release.accepts(false, name, "") ? "" : ", Empty") + (release.accepts(false, name, usual + ",") ? "" : ", EmptyEntry")
                + (release.accepts(false, name, usual + "," + usual) ? "" : ", Repeated");
        }

        void print() {
            OUT.println("// Written by tools/releases/generate.sh from the classes of each release.\n");
            OUT.println("use super::Order;\nuse super::Refused::{self, Empty, EmptyEntry, OtherThan, OtherThanAnyCase, Outside, Repeated};\n");
            Table.array("The `ConfigType` of a setting, and the values that Kafka refuses. The last line of a setting counts.",
                "VALUES: &[(super::Minor, &str, i8, &[Refused])]", values);
            Table.array("The last line of a pair counts.", "ORDERS: &[(super::Minor, Order)]", orders);
            Table.array("The plug-ins that come with any of the releases.", "CLASSES: &[&str]", List.copyOf(classes));
        }
    }

    interface Accepted {
        /** What this release refuses of what earlier ones accept. */
        String refused(List<Accepted> earlier);
    }

    /** Accepted alone, with an empty entry behind it, and twice. */
    record Words(Set<String> values, Set<String> withEmpty, Set<String> repeated) implements Accepted {
        @Override
        public String refused(List<Accepted> earlier) {
            Set<String> gone = new TreeSet<>();
            boolean emptyEntry = false, twice = false;
            for (Accepted other : earlier) {
                if (!(other instanceof Words old)) continue;
                gone.addAll(old.values);
                emptyEntry |= old.withEmpty.stream().anyMatch(it -> values.contains(it) && !withEmpty.contains(it));
                twice |= old.repeated.stream().anyMatch(it -> values.contains(it) && !repeated.contains(it));
            }
            gone.removeAll(values);
            List<String> parts = new ArrayList<>();
            if (gone.remove("")) parts.add("Empty");
            if (emptyEntry) parts.add("EmptyEntry");
            if (twice) parts.add("Repeated");
            if (gone.contains(NONSENSE)) parts.add("OtherThan(&[" + quoted(values) + "])");
            else if (!gone.isEmpty()) parts.add("Words(&[" + quoted(gone) + "])");
            return String.join(", ", parts);
        }

        private static String quoted(Set<String> words) {
            return words.stream().filter(it -> !it.isEmpty()).map(Releases::quote).collect(Collectors.joining(", "));
        }
    }

    /** The ends of each interval. */
    record Numbers(List<double[]> intervals, String text) implements Accepted {
        double[] highest() {
            return intervals.isEmpty() ? new double[] {Double.NaN, Double.NaN} : intervals.get(intervals.size() - 1);
        }

        @Override
        public String refused(List<Accepted> earlier) {
            boolean isStricter = earlier.stream().filter(it -> it instanceof Numbers).flatMap(it -> ((Numbers) it).intervals.stream())
                .anyMatch(old -> intervals.stream().noneMatch(now -> now[0] <= old[0] && old[1] <= now[1]));
            return isStricter ? "Outside(&[" + text + "])" : "";
        }

        @Override
        public boolean equals(Object other) {
            return other instanceof Numbers numbers && numbers.text.equals(text);
        }

        @Override
        public int hashCode() {
            return text.hashCode();
        }
    }

    private static String quote(String text) {
        return '"' + text.replace("\\", "\\\\").replace("\"", "\\\"") + '"';
    }

    private static Numbers numbers(Release release, boolean zookeeper, String name) throws Exception {
        Key key = release.keys.get(name);
        boolean isDouble = key.type.equals("DOUBLE");
        double max = switch (key.type) {
            case "SHORT" -> Short.MAX_VALUE;
            case "INT" -> Integer.MAX_VALUE;
            default -> 1L << 53;
        };
        double step = isDouble ? 1e-6 : 1;
        TreeSet<Double> points = new TreeSet<>(List.of(-max, -2.0, -1.0, 0.0, 0.5, 1.0, 2.0, 1000.0, max));
        if (!isDouble) points.remove(0.5);
        if (key.defaultValue instanceof Number number) points.add(Math.min(number.doubleValue(), max));
        List<double[]> intervals = new ArrayList<>();
        Double last = null;
        boolean wasAccepted = false;
        for (double point : points) {
            boolean isAccepted = accepts(release, zookeeper, name, point);
            if (isAccepted != wasAccepted) {
                double low = last == null ? point : last, high = point;
                while (high - low > step) {
                    double middle = isDouble ? (low + high) / 2 : Math.floor((low + high) / 2);
                    if (accepts(release, zookeeper, name, middle) == isAccepted) high = middle;
                    else low = middle;
                }
                if (isAccepted) intervals.add(new double[] {high, max});
                else intervals.get(intervals.size() - 1)[1] = low;
            }
            wasAccepted = isAccepted;
            last = point;
        }
        String text = intervals.stream().map(it -> "(" + number(it[0], max) + ", " + number(it[1], max) + ")").collect(Collectors.joining(", "));
        return new Numbers(intervals, text);
    }

    private static boolean accepts(Release release, boolean zookeeper, String name, double value) throws Exception {
        boolean isDouble = release.keys.get(name).type.equals("DOUBLE");
        return release.accepts(zookeeper, name, isDouble ? Double.toString(value) : Long.toString((long) value));
    }

    private static String number(double value, double max) {
        if (Math.abs(value) == max) return value < 0 ? "f64::MIN" : "f64::MAX";
        return BigDecimal.valueOf(value).setScale(1, RoundingMode.HALF_UP).toPlainString();
    }

    private static boolean dependsOnRole(String name, boolean zookeeper) {
        return IDENTITY.contains(name) || zookeeper && name.startsWith("controller.listener");
    }

    /** A line for each file: whether the new release accepts it, and its settings as the old one reports them. */
    private static void cases(Release old, Release next, long seed, int count) throws Exception {
        boolean zookeeper = next.hasZookeeper();
        Random random = new Random(seed);
        Map<String, Key> keys = new TreeMap<>(next.keys);
        keys.putAll(old.keys);
        // Only the start of a listener judges URLs.
        keys.keySet().removeIf(name -> dependsOnRole(name, zookeeper) || name.equals(PROVIDERS) || name.endsWith(".url"));
        List<String> names = List.copyOf(keys.keySet());
        Class<?> definition = old.loader.loadClass("org.apache.kafka.common.config.ConfigDef");
        Class<?> type = old.loader.loadClass("org.apache.kafka.common.config.ConfigDef$Type");
        Method toText = definition.getMethod("convertToString", Object.class, type);
        while (count > 0) {
            Properties file = old.file(zookeeper);
            Set<String> chosen = new TreeSet<>();
            for (int i = random.nextInt(3); i >= 0; i--) {
                String name = names.get(random.nextInt(names.size()));
                chosen.add(name);
                file.put(name, value(keys.get(name), next.keys.get(name), file.getProperty(name), random));
            }
            Object parsed = old.parse(file);
            if (parsed == null) continue;
            count--;
            Map<?, ?> values = (Map<?, ?>) parsed.getClass().getMethod("values").invoke(parsed);
            StringBuilder line = new StringBuilder(next.parse(file) == null ? "refused" : "accepted");
            for (String name : chosen) {
                line.append('\t').append(name);
                Key key = old.keys.get(name);
                // Kafka hides the values of settings that it doesn't know, too.
                if (key == null || key.type.equals("PASSWORD")) continue;
                Object text = toText.invoke(null, values.get(name), type.getField(key.type).get(null));
                line.append('=').append(text == null ? "" : text);
            }
            OUT.println(line);
        }
    }

    private static String value(Key key, Key next, String own, Random random) {
        if (key.type.equals("BOOLEAN")) return Boolean.toString(random.nextBoolean());
        if (key.type.equals("DOUBLE")) return Double.toString(random.nextInt(-4, 12) / 4.0);
        if (key.isNumber()) {
            long usual = key.defaultValue instanceof Number number ? number.longValue() : 1;
            return Long.toString(switch (random.nextInt(4)) {
                case 0 -> random.nextInt(-2, 4);
                case 1 -> usual / (1L << random.nextInt(12));
                case 2 -> Math.round(Math.pow(10, random.nextInt(10)));
                default -> Math.min(usual, Integer.MAX_VALUE / 16) * random.nextInt(1, 16);
            });
        }
        List<String> words = new ArrayList<>(List.of(NONSENSE, ""));
        words.addAll(List.of(key.text().split(",")));
        if (next != null) words.addAll(List.of(next.text().split(",")));
        if (own != null) words.add(own);
        String word = words.get(random.nextInt(words.size()));
        return switch (random.nextInt(4)) {
            case 0 -> word + ",";
            case 1 -> word + "," + word;
            default -> word;
        };
    }
}

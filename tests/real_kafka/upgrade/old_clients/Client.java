import java.util.*;
import org.apache.kafka.clients.consumer.*;
import org.apache.kafka.clients.producer.*;
import org.apache.kafka.common.*;

/** Produces, consumes and commits, and prints what worked. Runs with every kafka-clients from 0.10.2 to 3.9. */
public class Client {
    static final long PATIENCE_MS = Long.getLong("patience.ms");

    public static void main(String[] args) throws Exception {
        String servers = args[0], topic = args[1], name = args[2];
        System.out.println("produced=" + produces(servers, topic, name));
        Properties config = config(servers, name);
        config.put("group.id", args[3]);
        config.put("auto.offset.reset", "earliest");
        config.put("enable.auto.commit", "false");
        config.put("key.deserializer", "org.apache.kafka.common.serialization.StringDeserializer");
        config.put("value.deserializer", "org.apache.kafka.common.serialization.StringDeserializer");
        KafkaConsumer<String, String> consumer = new KafkaConsumer<>(config);
        consumer.subscribe(Collections.singletonList(topic));
        ConsumerRecord<String, String> record = null;
        for (long end = System.currentTimeMillis() + PATIENCE_MS; record == null && System.currentTimeMillis() < end;) {
            for (ConsumerRecord<String, String> polled : consumer.poll(200)) {
                record = polled;
            }
        }
        System.out.println("consumed=" + (record != null));
        System.out.println("committed=" + (record != null && commits(consumer, record)));
        // The process stays in its group until it is stopped.
        System.out.println("done");
        while (true) {
            consumer.poll(200);
        }
    }

    static Properties config(String servers, String name) {
        Properties config = new Properties();
        config.put("bootstrap.servers", servers);
        config.put("client.id", name);
        return config;
    }

    static boolean produces(String servers, String topic, String name) {
        Properties config = config(servers, name);
        config.put("retries", "0");
        config.put("max.block.ms", Long.toString(PATIENCE_MS));
        config.put("key.serializer", "org.apache.kafka.common.serialization.StringSerializer");
        config.put("value.serializer", "org.apache.kafka.common.serialization.StringSerializer");
        KafkaProducer<String, String> producer = new KafkaProducer<>(config);
        try {
            for (int partition = 0; partition < 3; partition++) {
                producer.send(new ProducerRecord<>(topic, partition, name, name)).get();
            }
            return true;
        } catch (Exception error) {
            System.out.println(error);
            return false;
        } finally {
            producer.close();
        }
    }

    static boolean commits(KafkaConsumer<String, String> consumer, ConsumerRecord<String, String> record) {
        TopicPartition partition = new TopicPartition(record.topic(), record.partition());
        try {
            consumer.commitSync(Collections.singletonMap(partition, new OffsetAndMetadata(record.offset() + 1)));
            return consumer.committed(partition).offset() == record.offset() + 1;
        } catch (Exception error) {
            System.out.println(error);
            return false;
        }
    }
}

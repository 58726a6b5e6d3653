import java.nio.ByteBuffer;
import java.util.Arrays;
import java.util.HashMap;
import java.util.Map;
import java.util.Properties;
import org.apache.kafka.common.serialization.Serde;
import org.apache.kafka.common.serialization.Serdes;
import org.apache.kafka.common.utils.Bytes;
import org.apache.kafka.streams.KafkaStreams;
import org.apache.kafka.streams.StreamsBuilder;
import org.apache.kafka.streams.kstream.Consumed;
import org.apache.kafka.streams.kstream.Grouped;
import org.apache.kafka.streams.kstream.KStream;
import org.apache.kafka.streams.kstream.Materialized;
import org.apache.kafka.streams.kstream.Produced;
import org.apache.kafka.streams.state.KeyValueBytesStoreSupplier;
import org.apache.kafka.streams.state.KeyValueStore;
import org.apache.kafka.streams.state.RocksDBConfigSetter;
import org.apache.kafka.streams.state.Stores;
import org.rocksdb.BlockBasedTableConfig;
import org.rocksdb.Cache;
import org.rocksdb.LRUCache;
import org.rocksdb.Options;
import org.rocksdb.WriteBufferManager;

/**
 * The workloads in Kafka Streams. Arguments are name=value: brokers, in, out, app, work (copy, count or
 * keep), store (rocksdb or memory), interval in milliseconds, dir, and any setting of Kafka Streams as x.NAME; the property cache is in bytes.
 */
public final class StreamsPeer {
    /** One cache and one budget of write buffers for all stores, as the memory guide of Kafka Streams has it. */
    public static final class SharedMemory implements RocksDBConfigSetter {
        private static final long MIB = 1 << 20;
        private static final long SIZE = Long.getLong("cache");
        private static final Cache CACHE = new LRUCache(SIZE, -1, false, 0.1);
        private static final WriteBufferManager BUFFERS = new WriteBufferManager(SIZE / 2, CACHE);

        @Override
        public void setConfig(String store, Options options, Map<String, Object> configs) {
            BlockBasedTableConfig table = (BlockBasedTableConfig) options.tableFormatConfig();
            table.setBlockCache(CACHE);
            table.setCacheIndexAndFilterBlocks(true);
            table.setCacheIndexAndFilterBlocksWithHighPriority(true);
            table.setPinTopLevelIndexAndFilter(true);
            options.setTableFormatConfig(table);
            options.setWriteBufferManager(BUFFERS);
            options.setWriteBufferSize(16 * MIB);
            options.setMaxWriteBufferNumber(3);
        }

        @Override
        public void close(String store, Options options) {}
    }

    public static void main(String[] args) throws Exception {
        Map<String, String> a = new HashMap<>();
        for (String s : args) a.put(s.substring(0, s.indexOf('=')), s.substring(s.indexOf('=') + 1));

        KafkaStreams streams = new KafkaStreams(topology(a).build(), settings(a));
        streams.setStateListener((now, before) -> {
            if (now == KafkaStreams.State.ERROR) Runtime.getRuntime().halt(1);
        });
        streams.start();
        Thread.currentThread().join();
    }

    static Properties settings(Map<String, String> a) {
        Properties p = new Properties();
        p.put("application.id", a.get("app"));
        p.put("bootstrap.servers", a.get("brokers"));
        p.put("processing.guarantee", "exactly_once_v2");
        p.put("commit.interval.ms", a.get("interval"));
        p.put("num.stream.threads", "1");
        p.put("replication.factor", "1");
        p.put("state.dir", a.get("dir"));
        // Every update is written without a record cache.
        p.put("statestore.cache.max.bytes", "0");
        p.put("rocksdb.config.setter", SharedMemory.class);
        p.put("consumer.auto.offset.reset", "earliest");
        p.put("consumer.max.poll.records", "5000");
        p.put("consumer.max.partition.fetch.bytes", 1 << 20);
        p.put("producer.linger.ms", "5");
        p.put("producer.retry.backoff.ms", "5");
        p.put("producer.batch.size", 256 << 10);
        if (Long.parseLong(a.get("interval")) >= 10_000) p.put("producer.transaction.timeout.ms", "60000"); // by default it is 10 s, as long as the transactions
        a.forEach((name, value) -> {
            if (name.startsWith("x.")) p.put(name.substring(2), value);
        });
        return p;
    }

    static StreamsBuilder topology(Map<String, String> a) {
        Serde<byte[]> bytes = Serdes.ByteArray();
        StreamsBuilder b = new StreamsBuilder();
        var in = b.stream(a.get("in"), Consumed.with(bytes, bytes));
        if (a.get("work").equals("copy")) {
            in.to(a.get("out"), Produced.with(bytes, bytes));
            return b;
        }
        if (a.get("work").equals("keep")) {
            write(keep(in, "latest", a), a);
            return b;
        }
        Materialized<byte[], Long, KeyValueStore<Bytes, byte[]>> counts = Materialized.<byte[], Long>as(store("counts", a))
            .withKeySerde(bytes).withValueSerde(Serdes.Long());
        in.groupByKey(Grouped.with(bytes, bytes))
            .count(counts.withCachingDisabled())
            .toStream()
            .to(a.get("out"), Produced.with(bytes, Serdes.Long()));
        return b;
    }

    static KeyValueBytesStoreSupplier store(String name, Map<String, String> a) {
        return a.get("store").equals("memory") ? Stores.inMemoryKeyValueStore(name) : Stores.persistentTimestampedKeyValueStore(name);
    }

    /** Keeps the last value of each key besides the count, and hands on both. */
    static KStream<byte[], byte[]> keep(KStream<byte[], byte[]> in, String name, Map<String, String> a) {
        Serde<byte[]> bytes = Serdes.ByteArray();
        Materialized<byte[], byte[], KeyValueStore<Bytes, byte[]>> latest = Materialized.as(store(name, a));
        return in.groupByKey(Grouped.with(bytes, bytes))
            .aggregate(() -> null, (key, value, before) -> keep(value, before), latest.withKeySerde(bytes).withValueSerde(bytes).withCachingDisabled())
            .toStream();
    }

    /** Writes the counts of what is kept. */
    static void write(KStream<byte[], byte[]> kept, Map<String, String> a) {
        kept.mapValues(state -> Arrays.copyOf(state, 8)).to(a.get("out"), Produced.with(Serdes.ByteArray(), Serdes.ByteArray()));
    }

    /** The state of a key is its count in eight bytes, and its last value behind them. */
    static byte[] keep(byte[] value, byte[] before) {
        long count = before == null ? 1 : ByteBuffer.wrap(before).getLong() + 1;
        return ByteBuffer.allocate(8 + value.length).putLong(count).put(value).array();
    }
}

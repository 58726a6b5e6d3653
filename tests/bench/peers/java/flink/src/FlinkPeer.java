import java.nio.ByteBuffer;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Properties;
import org.apache.flink.api.common.eventtime.WatermarkStrategy;
import org.apache.flink.api.common.functions.OpenContext;
import org.apache.flink.api.common.state.ValueState;
import org.apache.flink.api.common.state.ValueStateDescriptor;
import org.apache.flink.api.common.typeinfo.PrimitiveArrayTypeInfo;
import org.apache.flink.api.common.typeinfo.TypeInformation;
import org.apache.flink.api.common.typeinfo.Types;
import org.apache.flink.api.java.tuple.Tuple2;
import org.apache.flink.api.java.tuple.Tuple3;
import org.apache.flink.configuration.Configuration;
import org.apache.flink.connector.base.DeliveryGuarantee;
import org.apache.flink.connector.kafka.lineage.DefaultKafkaDatasetFacet;
import org.apache.flink.connector.kafka.lineage.DefaultKafkaDatasetIdentifier;
import org.apache.flink.connector.kafka.lineage.KafkaDatasetFacet;
import org.apache.flink.connector.kafka.lineage.KafkaDatasetFacetProvider;
import org.apache.flink.connector.kafka.sink.KafkaRecordSerializationSchema;
import org.apache.flink.connector.kafka.sink.KafkaSink;
import org.apache.flink.connector.kafka.sink.TransactionNamingStrategy;
import org.apache.flink.connector.kafka.source.KafkaSource;
import org.apache.flink.connector.kafka.source.enumerator.initializer.OffsetsInitializer;
import org.apache.flink.connector.kafka.source.reader.deserializer.KafkaRecordDeserializationSchema;
import org.apache.flink.streaming.api.datastream.DataStream;
import org.apache.flink.streaming.api.environment.StreamExecutionEnvironment;
import org.apache.flink.streaming.api.functions.KeyedProcessFunction;
import org.apache.flink.util.Collector;
import org.apache.kafka.clients.consumer.ConsumerRecord;
import org.apache.kafka.clients.producer.ProducerRecord;

/**
 * The workloads in Flink, its whole cluster within this process unless it is one of a FlinkCluster. Arguments are name=value: brokers, in, out, app, work
 * (copy, count or keep), store (rocksdb or memory), interval in milliseconds, dir, checkpoints, port, restore for a
 * checkpoint to go on from, and flink.NAME for any setting. The property cache is in bytes.
 */
public final class FlinkPeer {
    static final TypeInformation<byte[]> BYTES = PrimitiveArrayTypeInfo.BYTE_PRIMITIVE_ARRAY_TYPE_INFO;
    static final TypeInformation<Tuple2<byte[], byte[]>> RECORD = Types.TUPLE(BYTES, BYTES);
    static final TypeInformation<Tuple2<Long, byte[]>> KEYED = Types.TUPLE(Types.LONG, BYTES);
    static final TypeInformation<Tuple2<Long, Long>> COUNT = Types.TUPLE(Types.LONG, Types.LONG);

    static final class ReadRecord implements KafkaRecordDeserializationSchema<Tuple2<byte[], byte[]>> {
        @Override
        public void deserialize(ConsumerRecord<byte[], byte[]> r, Collector<Tuple2<byte[], byte[]>> out) {
            out.collect(Tuple2.of(r.key(), r.value()));
        }

        @Override
        public TypeInformation<Tuple2<byte[], byte[]>> getProducedType() {
            return RECORD;
        }
    }

    /** A count needs the key alone, so nothing else goes through the shuffle: the best case for Flink. */
    static final class ReadKey implements KafkaRecordDeserializationSchema<Long> {
        @Override
        public void deserialize(ConsumerRecord<byte[], byte[]> r, Collector<Long> out) {
            out.collect(ByteBuffer.wrap(r.key()).getLong());
        }

        @Override
        public TypeInformation<Long> getProducedType() {
            return Types.LONG;
        }
    }

    /** Reads values with their keys. */
    static final class ReadKeyed implements KafkaRecordDeserializationSchema<Tuple2<Long, byte[]>> {
        @Override
        public void deserialize(ConsumerRecord<byte[], byte[]> r, Collector<Tuple2<Long, byte[]>> out) {
            out.collect(Tuple2.of(ByteBuffer.wrap(r.key()).getLong(), r.value()));
        }

        @Override
        public TypeInformation<Tuple2<Long, byte[]>> getProducedType() {
            return KEYED;
        }
    }

    static final class Count extends KeyedProcessFunction<Long, Long, Tuple2<Long, Long>> {
        private transient ValueState<Long> count;
        private transient Tuple2<Long, Long> result;

        @Override
        public void open(OpenContext c) {
            count = getRuntimeContext().getState(new ValueStateDescriptor<>("count", Types.LONG));
            result = new Tuple2<>();
        }

        @Override
        public void processElement(Long key, Context c, Collector<Tuple2<Long, Long>> out) throws Exception {
            Long before = count.value();
            result.f0 = key;
            result.f1 = before == null ? 1 : before + 1;
            count.update(result.f1);
            out.collect(result);
        }
    }

    /** Keeps the last value of each key besides the count, as one state, for both change at once. Hands on all of it. */
    static final class Keep extends KeyedProcessFunction<Long, Tuple2<Long, byte[]>, Tuple3<Long, Long, byte[]>> {
        static final TypeInformation<Tuple3<Long, Long, byte[]>> RESULT = Types.TUPLE(Types.LONG, Types.LONG, BYTES);
        private transient ValueState<Tuple2<Long, byte[]>> latest;

        @Override
        public void open(OpenContext c) {
            latest = getRuntimeContext().getState(new ValueStateDescriptor<>("latest", KEYED));
        }

        @Override
        public void processElement(Tuple2<Long, byte[]> r, Context c, Collector<Tuple3<Long, Long, byte[]>> out) throws Exception {
            Tuple2<Long, byte[]> before = latest.value();
            long count = before == null ? 1 : before.f0 + 1;
            latest.update(Tuple2.of(count, r.f1));
            out.collect(Tuple3.of(r.f0, count, r.f1));
        }
    }

    static byte[] bytes(long v) {
        return ByteBuffer.allocate(8).putLong(v).array();
    }

    public static void main(String[] args) throws Exception {
        Map<String, String> a = new HashMap<>();
        for (String s : args) a.put(s.substring(0, s.indexOf('=')), s.substring(s.indexOf('=') + 1));

        if (a.containsKey("worker")) {
            FlinkCluster.work(a, settings(a));
            return;
        }
        StreamExecutionEnvironment env = a.containsKey("manager")
            ? FlinkCluster.manage(a, settings(a))
            : StreamExecutionEnvironment.createLocalEnvironment(1, settings(a));
        String out = a.get("out");
        switch (a.get("work")) {
            case "copy" -> read(env, a, new ReadRecord(), RECORD)
                .sinkTo(sink(a, (r, c, ts) -> new ProducerRecord<>(out, null, ts, r.f0, r.f1))).uid("out");
            case "count" -> read(env, a, new ReadKey(), Types.LONG)
                .keyBy(k -> k, Types.LONG).process(new Count(), COUNT).uid("count")
                .sinkTo(sink(a, (r, c, ts) -> new ProducerRecord<>(out, null, ts, bytes(r.f0), bytes(r.f1)))).uid("out");
            case "keep" -> write(keep(read(env, a, new ReadKeyed(), KEYED), "latest"), a);
            default -> throw new IllegalArgumentException(a.get("work"));
        }
        env.execute("peer");
    }

    static DataStream<Tuple3<Long, Long, byte[]>> keep(DataStream<Tuple2<Long, byte[]>> in, String name) {
        return in.keyBy(r -> r.f0, Types.LONG).process(new Keep(), Keep.RESULT).uid(name);
    }

    /** Writes the counts of what is kept. */
    static void write(DataStream<Tuple3<Long, Long, byte[]>> kept, Map<String, String> a) {
        String out = a.get("out");
        kept.sinkTo(sink(a, (r, c, ts) -> new ProducerRecord<>(out, null, ts, bytes(r.f0), bytes(r.f1)))).uid("out");
    }

    static Configuration settings(Map<String, String> a) {
        boolean memory = a.get("store").equals("memory");
        String dir = a.get("dir");
        Configuration c = new Configuration();
        c.setString("execution.checkpointing.interval", a.get("interval") + " ms");
        c.setString("execution.checkpointing.mode", "EXACTLY_ONCE");
        c.setString("execution.checkpointing.dir", "file://" + a.get("checkpoints"));
        if (a.containsKey("restore")) c.setString("execution.state-recovery.path", "file://" + a.get("restore"));
        c.setString("execution.checkpointing.incremental", "true");
        c.setString("execution.buffer-timeout.interval", "5 ms");
        c.setString("state.backend.type", memory ? "hashmap" : "rocksdb");
        c.setString("state.backend.rocksdb.localdir", dir + "/rocksdb");
        c.setString("state.backend.rocksdb.use-bloom-filter", "true");
        c.setString("taskmanager.memory.managed.size", memory ? "16m" : System.getProperty("cache"));
        c.setString("io.tmp.dirs", dir + "/tmp");
        c.setString("pipeline.object-reuse", "true");
        c.setString("pipeline.generic-types", "false");
        if (!a.containsKey("manager")) c.setString("restart-strategy.type", "none");
        c.setString("rest.bind-port", a.get("port"));
        a.forEach((name, value) -> {
            if (name.startsWith("flink.")) c.setString(name.substring("flink.".length()), value);
        });
        return c;
    }

    static <T> DataStream<T> read(StreamExecutionEnvironment env, Map<String, String> a, KafkaRecordDeserializationSchema<T> form, TypeInformation<T> type) {
        KafkaSource<T> source = KafkaSource.<T>builder()
            .setBootstrapServers(a.get("brokers")).setTopics(a.get("in")).setGroupId(a.get("app"))
            .setStartingOffsets(OffsetsInitializer.earliest())
            .setProperty("max.poll.records", "5000")
            .setProperty("max.partition.fetch.bytes", String.valueOf(1 << 20))
            .setDeserializer(form).build();
        return env.fromSource(source, WatermarkStrategy.noWatermarks(), "in", type).uid("in");
    }

    static <T> KafkaSink<T> sink(Map<String, String> a, KafkaRecordSerializationSchema<T> form) {
        Properties p = new Properties();
        p.put("transaction.timeout.ms", "600000");
        p.put("linger.ms", "5");
        p.put("retry.backoff.ms", "5");
        p.put("batch.size", String.valueOf(256 << 10));
        return KafkaSink.<T>builder()
            .setBootstrapServers(a.get("brokers")).setKafkaProducerConfig(p)
            .setDeliveryGuarantee(DeliveryGuarantee.EXACTLY_ONCE).setTransactionalIdPrefix(a.get("app"))
            .setTransactionNamingStrategy(TransactionNamingStrategy.POOLING)
            .setRecordSerializer(new ToTopic<>(a.get("out"), form)).build();
    }

    /** Names the topic that is written to: a sink that pools its transactional ids looks for open transactions there. */
    static final class ToTopic<T> implements KafkaRecordSerializationSchema<T>, KafkaDatasetFacetProvider {
        private final String topic;
        private final KafkaRecordSerializationSchema<T> form;

        ToTopic(String topic, KafkaRecordSerializationSchema<T> form) {
            this.topic = topic;
            this.form = form;
        }

        @Override
        public ProducerRecord<byte[], byte[]> serialize(T element, KafkaSinkContext context, Long timestamp) {
            return form.serialize(element, context, timestamp);
        }

        @Override
        public Optional<KafkaDatasetFacet> getKafkaDatasetFacet() {
            return Optional.of(new DefaultKafkaDatasetFacet(DefaultKafkaDatasetIdentifier.ofTopics(List.of(topic))));
        }
    }
}

import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.nio.charset.StandardCharsets;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import org.apache.flink.configuration.Configuration;
import org.apache.flink.core.execution.JobClient;
import org.apache.flink.shaded.jackson2.com.fasterxml.jackson.databind.ObjectMapper;
import org.apache.flink.table.api.Schema;
import org.apache.flink.table.api.Table;
import org.apache.flink.table.api.TableDescriptor;
import org.apache.flink.table.api.TableEnvironment;
import org.apache.flink.table.catalog.Column;
import org.apache.flink.table.functions.FunctionContext;
import org.apache.flink.table.functions.ScalarFunction;
import org.apache.flink.table.types.DataType;

/**
 * Runs SQL jobs one after another in one JVM, so that the JVM stays warm. A line of JSON on stdin starts a job, and the
 * next line cancels it. The program answers "running" and "ready" on stdout.
 */
public final class FlinkSql {
    /** A job: Flink's settings, the CREATE TABLE statements, the query, and the options and primary key of the sink. */
    public static final class Job {
        public Map<String, String> settings;
        public List<String> tables;
        public String query;
        public Map<String, String> sink;
        public List<String> key;
    }

    /** The side input of q13, as a lookup in memory. */
    public static final class LabelOf extends ScalarFunction {
        private transient Map<Long, String> labels;

        @Override
        public void open(FunctionContext context) {
            labels = new HashMap<>();
            for (long id = 0; id < 10000; id++) labels.put(id, "label-" + id);
        }

        public String eval(Long id) {
            return labels.get(id);
        }
    }

    /** The function of q14. */
    public static final class CountC extends ScalarFunction {
        public Integer eval(String text) {
            int count = 0;
            for (int at = text.indexOf('c'); at >= 0; at = text.indexOf('c', at + 1)) count++;
            return count;
        }
    }

    public static void main(String[] args) throws Exception {
        var commands = new BufferedReader(new InputStreamReader(System.in, StandardCharsets.UTF_8));
        for (String line = commands.readLine(); line != null; line = commands.readLine()) {
            run(new ObjectMapper().readValue(line, Job.class), commands);
            System.gc();
            System.out.println("ready");
        }
        System.exit(0);
    }

    static void run(Job job, BufferedReader commands) throws Exception {
        TableEnvironment env = TableEnvironment.create(Configuration.fromMap(job.settings));
        env.createTemporarySystemFunction("label_of", LabelOf.class);
        env.createTemporarySystemFunction("count_c", CountC.class);
        job.tables.forEach(env::executeSql);
        Table result = env.sqlQuery(job.query);
        JobClient client = result.executeInsert(sink(job, result)).getJobClient().orElseThrow();
        var ended = client.getJobExecutionResult().handle((ok, error) -> error);
        System.out.println("running");
        commands.readLine();
        if (ended.isDone()) throw new IllegalStateException("the job has failed", ended.get());
        client.cancel().get();
        ended.get();
    }

    static TableDescriptor sink(Job job, Table result) {
        Schema.Builder schema = Schema.newBuilder();
        for (Column column : result.getResolvedSchema().getColumns()) {
            DataType type = column.getDataType();
            schema.column(column.getName(), job.key.contains(column.getName()) ? type.notNull() : type);
        }
        if (!job.key.isEmpty()) schema.primaryKey(job.key);
        var sink = TableDescriptor.forConnector(job.key.isEmpty() ? "kafka" : "upsert-kafka").schema(schema.build());
        job.sink.forEach(sink::option);
        return sink.build();
    }
}

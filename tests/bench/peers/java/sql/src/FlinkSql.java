import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.nio.charset.StandardCharsets;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.regex.Pattern;
import org.apache.flink.configuration.Configuration;
import org.apache.flink.core.execution.JobClient;
import org.apache.flink.shaded.jackson2.com.fasterxml.jackson.databind.ObjectMapper;
import org.apache.flink.table.api.TableEnvironment;
import org.apache.flink.table.api.TableResult;
import org.apache.flink.table.functions.FunctionContext;
import org.apache.flink.table.functions.ScalarFunction;

/**
 * Runs SQL jobs one after another in one JVM, so that the JVM stays warm. A line of JSON on stdin starts a job, and the
 * next line cancels it. The program prints "ready" before each job, and then "running" or "refused". It exits if a job
 * fails.
 */
public final class FlinkSql {
    /** Only Flink's SQL client takes this statement, so the program applies it. */
    private static final Pattern SET = Pattern.compile("SET '([^']*)' = '([^']*)'");

    /** A job: Flink's settings, and statements of which the last is an INSERT. */
    public static final class Job {
        public Map<String, String> settings;
        public List<String> statements;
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

    public static void main(String[] args) throws Exception {
        var commands = new BufferedReader(new InputStreamReader(System.in, StandardCharsets.UTF_8));
        System.out.println("ready");
        for (String line = commands.readLine(); line != null; line = commands.readLine()) {
            run(new ObjectMapper().readValue(line, Job.class), commands);
            System.gc();
            System.out.println("ready");
        }
        System.exit(0);
    }

    static void run(Job job, BufferedReader commands) throws Exception {
        JobClient client;
        try {
            client = submit(job);
        } catch (RuntimeException e) {
            e.printStackTrace();
            System.out.println("refused");
            return;
        }

        var canceled = new AtomicBoolean();
        var ended = client.getJobExecutionResult().handle((ok, error) -> {
            if (!canceled.get()) {
                new IllegalStateException("the job has ended by itself", error).printStackTrace();
                Runtime.getRuntime().halt(1);
            }
            return error;
        });
        System.out.println("running");
        if (commands.readLine() == null) Runtime.getRuntime().halt(1); // the driver has ended
        canceled.set(true);
        client.cancel().get();
        ended.get();
    }

    static JobClient submit(Job job) {
        TableEnvironment env = TableEnvironment.create(Configuration.fromMap(job.settings));
        env.createTemporarySystemFunction("label_of", LabelOf.class);
        TableResult last = null;
        for (String statement : job.statements) {
            var setting = SET.matcher(statement);
            if (setting.matches()) env.getConfig().set(setting.group(1), setting.group(2));
            else last = env.executeSql(statement);
        }
        return last.getJobClient().orElseThrow();
    }
}

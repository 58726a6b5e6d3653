import java.io.IOException;
import java.io.InputStream;
import java.net.URI;
import java.util.Map;
import org.apache.flink.configuration.Configuration;
import org.apache.flink.core.plugin.PluginUtils;
import org.apache.flink.runtime.entrypoint.StandaloneSessionClusterEntrypoint;
import org.apache.flink.runtime.taskexecutor.TaskExecutorResourceUtils;
import org.apache.flink.runtime.taskexecutor.TaskManagerRunner;
import org.apache.flink.streaming.api.environment.StreamExecutionEnvironment;

/**
 * The processes of a standalone cluster, as Flink's scripts would start them. Arguments besides those of FlinkPeer: manager, the address of the
 * job manager; workers, the number of task managers; and worker, the name of this one where it is one.
 */
final class FlinkCluster {
    static final String HOST = "127.0.0.1";

    /** Runs a task manager until the process ends. */
    static void work(Map<String, String> a, Configuration c) throws Exception {
        join(a, c);
        c.setString("taskmanager.resource-id", a.get("worker"));
        c.setString("taskmanager.host", HOST);
        c.setString("taskmanager.bind-host", HOST);
        c.setString("taskmanager.numberOfTaskSlots", "2"); // one is spare, for the subtask of a lost process
        TaskExecutorResourceUtils.adjustForLocalExecution(c); // fills in the sizes of memory that the scripts work out
        System.exit(TaskManagerRunner.runTaskManager(c, PluginUtils.createPluginManagerFromRootFolder(c)));
    }

    /** Starts the job manager, and returns where to submit a job once all task managers are there: one that came later would get no subtask. */
    static StreamExecutionEnvironment manage(Map<String, String> a, Configuration c) throws Exception {
        join(a, c);
        c.setString("jobmanager.bind-host", HOST);
        c.setString("rest.address", HOST);
        c.setString("rest.bind-address", HOST);
        c.setString("web.tmpdir", a.get("dir"));
        c.setString("parallelism.default", a.get("workers"));
        c.setString("taskmanager.load-balance.mode", "SLOTS");
        new StandaloneSessionClusterEntrypoint(c).startCluster();
        while (!overview(a).contains("\"taskmanagers\":" + a.get("workers") + ",")) Thread.sleep(500);
        return StreamExecutionEnvironment.createRemoteEnvironment(HOST, Integer.parseInt(a.get("port")), c);
    }

    static void join(Map<String, String> a, Configuration c) {
        String[] manager = a.get("manager").split(":");
        c.setString("jobmanager.rpc.address", manager[0]);
        c.setString("jobmanager.rpc.port", manager[1]);
    }

    static String overview(Map<String, String> a) {
        try (InputStream in = URI.create("http://" + HOST + ":" + a.get("port") + "/overview").toURL().openStream()) {
            return new String(in.readAllBytes());
        } catch (IOException notYet) {
            return "";
        }
    }
}

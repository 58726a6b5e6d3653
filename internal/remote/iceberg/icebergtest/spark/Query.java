import java.util.stream.Collectors;
import org.apache.spark.sql.SparkSession;

/**
 * Runs each line of the standard input as a statement of Spark SQL, in the namespace shop of a REST
 * catalog. It answers each with one line: the first column of all rows, sorted, or the error.
 */
public class Query {
  static void main(String[] args) {
    var spark = SparkSession.builder().master("local[1]")
        .config("spark.ui.enabled", "false")
        .config("spark.log.level", "ERROR")
        .config("spark.driver.host", "127.0.0.1")
        .config("spark.sql.warehouse.dir", args[1])
        .config("spark.sql.session.timeZone", "UTC")
        .config("spark.sql.shuffle.partitions", "1")
        // Compiling each query would take longer than running it.
        .config("spark.sql.codegen.wholeStage", "false")
        .config("spark.sql.codegen.factoryMode", "NO_CODEGEN")
        .config("spark.sql.defaultCatalog", "lake")
        .config("spark.sql.catalog.lake", "org.apache.iceberg.spark.SparkCatalog")
        .config("spark.sql.catalog.lake.type", "rest")
        .config("spark.sql.catalog.lake.uri", args[0])
        .config("spark.sql.catalog.lake.default-namespace", "shop")
        .config("spark.sql.catalog.lake.io-impl", "org.apache.iceberg.hadoop.HadoopFileIO")
        .config("spark.sql.catalog.lake.cache-enabled", "false")
        .config("spark.sql.catalog.lake.rest-metrics-reporting-enabled", "false")
        .getOrCreate();

    for (String statement; (statement = IO.readln()) != null; ) {
      try {
        IO.println(spark.sql(statement).collectAsList().stream().map(row -> String.valueOf(row.get(0))).sorted()
            .collect(Collectors.joining("; ")));
      } catch (Exception e) {
        IO.println(e.toString().replace('\n', ' '));
      }
    }
    spark.stop();
  }
}

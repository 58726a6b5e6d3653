import static java.nio.charset.StandardCharsets.UTF_8;

import com.google.gson.Gson;
import com.google.gson.JsonElement;
import com.google.gson.JsonParseException;
import com.sun.net.httpserver.HttpExchange;
import com.sun.net.httpserver.HttpServer;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.Executors;

/** Keeps the stock of each item. It answers Weir's calls over plain HTTP, without an SDK. */
public class Handler {
    record Call(List<Entry> keys) {}
    record Entry(Long state, List<Event> events) {}
    record Event(JsonElement value) {}

    record Reply(List<Outcome> keys) {}
    record Outcome(long state, List<Result> emit, List<Rejection> reject) {}
    record Result(int of, Level value) {}
    record Rejection(int of, String error) {}
    record Level(long stock) {}

    static final int MAX_CALL_BYTES = 32 << 20;
    static final Gson GSON = new Gson();

    /** Applies the events of one key in order. A rejected event leaves the stock as it was. */
    static Outcome apply(Entry entry) {
        long stock = entry.state() == null ? 0 : entry.state();
        var results = new ArrayList<Result>();
        var rejections = new ArrayList<Rejection>();
        for (int i = 0; i < entry.events().size(); i++) {
            Long change = changeOf(entry.events().get(i));
            if (change == null) {
                rejections.add(new Rejection(i, "change must be an integer"));
            } else if (stock + change < 0) { // also after an overflow
                rejections.add(new Rejection(i, "the stock of " + stock + " cannot change by " + change));
            } else {
                stock += change;
                results.add(new Result(i, new Level(stock)));
            }
        }
        return new Outcome(stock, results, rejections);
    }

    /** Returns null for a tombstone and for a value without an integer in "change". */
    static Long changeOf(Event event) {
        try {
            return event.value().getAsJsonObject().get("change").getAsBigDecimal().longValueExact();
        } catch (RuntimeException _) {
            return null;
        }
    }

    static void answer(HttpExchange http) throws IOException {
        try (http) {
            Call call = read(http);
            if (call == null || call.keys() == null) {
                http.sendResponseHeaders(400, -1);
                return;
            }
            var reply = new Reply(call.keys().stream().map(Handler::apply).toList());
            byte[] body = GSON.toJson(reply).getBytes(UTF_8);
            http.getResponseHeaders().set("Content-Type", "application/json");
            http.sendResponseHeaders(200, body.length);
            http.getResponseBody().write(body);
        }
    }

    /** Returns null if the body is not JSON or is too long. */
    static Call read(HttpExchange http) throws IOException {
        try {
            return GSON.fromJson(new String(http.getRequestBody().readNBytes(MAX_CALL_BYTES), UTF_8), Call.class);
        } catch (JsonParseException _) {
            return null;
        }
    }

    public static void main(String[] args) throws IOException {
        // Without TCP_NODELAY, the body of a reply can wait for a delayed ACK of its headers.
        System.setProperty("sun.net.httpserver.nodelay", "true");
        int port = Integer.parseInt(System.getenv().getOrDefault("SERVICE_PORT", "8080"));
        var server = HttpServer.create(new InetSocketAddress("127.0.0.1", port), 0);
        server.createContext("/stock", Handler::answer);
        server.setExecutor(Executors.newVirtualThreadPerTaskExecutor());
        server.start();
    }
}

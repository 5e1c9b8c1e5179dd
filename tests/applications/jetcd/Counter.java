import io.etcd.jetcd.ByteSequence;
import io.etcd.jetcd.Client;
import io.etcd.jetcd.op.Cmp;
import io.etcd.jetcd.op.CmpTarget;
import io.etcd.jetcd.op.Op;
import io.etcd.jetcd.options.GetOption;
import io.etcd.jetcd.options.PutOption;
import io.etcd.jetcd.options.WatchOption;
import io.etcd.jetcd.support.Observers;
import java.nio.channels.ClosedChannelException;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.concurrent.atomic.AtomicLong;

/** Holds a lock, increments a key's version, and expects each version from a watch. The arguments are the endpoints. */
public class Counter {
  static final ByteSequence KEY = ByteSequence.from("counter".getBytes());
  static final long TTL_SECONDS = 10;

  static void check(boolean condition, String message) {
    if (!condition) throw new AssertionError(message);
  }

  static void write(Client client, long version) throws InterruptedException {
    while (true) {
      try {
        var response = client.getKVClient().txn()
            .If(new Cmp(KEY, Cmp.Op.EQUAL, CmpTarget.version(version - 1)))
            .Then(Op.put(KEY, KEY, PutOption.DEFAULT))
            .Else(Op.get(KEY, GetOption.DEFAULT))
            .commit().get(10, TimeUnit.SECONDS);
        // An earlier attempt may have succeeded.
        check(response.isSucceeded() || response.getGetResponses().get(0).getKvs().get(0).getVersion() == version, "a write is lost");
        return;
      } catch (ExecutionException | TimeoutException error) {
        System.out.println("retrying: " + error);
      }
    }
  }

  /** jetcd resumes a watch, unless gRPC's Java library finds the socket closed during a write and reports UNKNOWN. */
  static void watch(Client client, long revision, BlockingQueue<Long> versions) {
    var next = new AtomicLong(revision);
    client.getWatchClient().watch(KEY, WatchOption.builder().withRevision(revision).build(),
        response -> response.getEvents().forEach(event -> {
          next.set(event.getKeyValue().getModRevision() + 1);
          versions.add(event.getKeyValue().getVersion());
        }),
        error -> {
          System.out.println("interrupted: " + error);
          if (error.getCause() instanceof ClosedChannelException) watch(client, next.get(), versions);
        });
  }

  public static void main(String[] endpoints) throws Exception {
    try (Client client = Client.builder().endpoints(endpoints).build()) {
      long lease = client.getLeaseClient().grant(TTL_SECONDS).get().getID();
      client.getLeaseClient().keepAlive(lease, Observers.observer(response -> System.out.println("renewed")));
      client.getLockClient().lock(ByteSequence.from("lock".getBytes()), lease).get();
      var versions = new LinkedBlockingQueue<Long>();
      watch(client, 1, versions);
      for (long version = 1; ; version++) {
        write(client, version);
        check(versions.take() == version, "an event is lost or repeated");
        System.out.println("watched " + version);
      }
    }
  }
}

import dev.holdfast.client.Holdfast;
import java.time.Duration;

/** Works on one order, as the only process in all pods. Its argument is the order. */
public class Keyed {
    public static void main(String[] arguments) throws InterruptedException {
        boolean hasRun = Holdfast.connect().withKey("orders", arguments[0], Duration.ofMinutes(1), lease -> {
            System.out.println(lease.fence() + " with token " + lease.fencingToken());
            Thread.sleep(1000);
        });
        System.exit(hasRun ? 0 : 1);
    }
}

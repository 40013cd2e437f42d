import dev.holdfast.client.Holdfast;

/** Works whenever this pod leads. */
public class Worker {
    public static void main(String[] arguments) throws InterruptedException {
        Holdfast.connect().leader("reports").run(lease -> {
            while (true) {
                System.out.println("report with token " + lease.fencingToken());
                Thread.sleep(1000);
            }
        });
    }
}

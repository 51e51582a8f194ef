import java.net.InetAddress;
import java.net.ServerSocket;
import java.net.Socket;

/** Prints who and where it is, and then tells each client of port 7000 the time in seconds. */
public class Clock {
    public static void main(String[] arguments) throws Exception {
        System.out.println(System.getProperty("user.name"));
        System.out.println(InetAddress.getLocalHost().getHostName());
        try (ServerSocket server = new ServerSocket(7000)) {
            while (true) {
                try (Socket client = server.accept()) {
                    String line = System.currentTimeMillis() / 1000 + "\n";
                    client.getOutputStream().write(line.getBytes());
                } catch (java.io.IOException error) {
                    System.out.println(error);
                }
            }
        }
    }
}

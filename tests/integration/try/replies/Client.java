import java.io.IOException;
import java.net.HttpURLConnection;
import java.net.URI;

/** Gets a URL, and fails after a server error. */
final class Client {
  void main(String[] arguments) throws IOException {
    var connection = (HttpURLConnection) URI.create(arguments[0]).toURL().openConnection();
    System.exit(connection.getResponseCode() < HttpURLConnection.HTTP_INTERNAL_ERROR ? 0 : 1);
  }
}

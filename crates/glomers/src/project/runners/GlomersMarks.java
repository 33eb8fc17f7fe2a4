import jakarta.servlet.Filter;
import jakarta.servlet.FilterChain;
import jakarta.servlet.ServletException;
import jakarta.servlet.ServletRequest;
import jakarta.servlet.ServletResponse;
import java.io.IOException;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.nio.charset.StandardCharsets;
import org.springframework.context.ApplicationContextInitializer;
import org.springframework.context.ConfigurableApplicationContext;
import org.springframework.core.Ordered;
import org.springframework.mock.web.MockHttpServletRequest;
import org.springframework.mock.web.MockHttpServletResponse;

/**
 * Marks each request of Spring Boot's MockMvc. A mark is an exchange of HTTP that the process has
 * with itself: the request before the call, and the reply after it.
 */
public final class GlomersMarks
        implements ApplicationContextInitializer<ConfigurableApplicationContext>, Filter, Ordered {
    private static ServerSocket listener;

    @Override
    public void initialize(ConfigurableApplicationContext context) {
        context.getBeanFactory().registerSingleton("glomersMarks", this);
    }

    @Override
    public int getOrder() {
        return HIGHEST_PRECEDENCE;
    }

    @Override
    public void doFilter(ServletRequest request, ServletResponse response, FilterChain chain)
            throws IOException, ServletException {
        if (!(request instanceof MockHttpServletRequest && response instanceof MockHttpServletResponse)) {
            chain.doFilter(request, response);
            return;
        }
        MockHttpServletRequest mock = (MockHttpServletRequest) request;
        Socket[] ends = connect();
        try (Socket client = ends[0]; Socket server = ends[1]) {
            pass(client, server, mock.getMethod() + " " + mock.getRequestURI() + " HTTP/1.1\r\nGlomers-Mark: 1");
            int status = 500;
            try {
                chain.doFilter(request, response);
                status = ((MockHttpServletResponse) response).getStatus();
            } finally {
                pass(server, client, "HTTP/1.1 " + status + " \r\nContent-Length: 0");
            }
        }
    }

    /** All marks share a port. */
    private static synchronized Socket[] connect() throws IOException {
        if (listener == null) {
            listener = new ServerSocket(0, 0, InetAddress.getLoopbackAddress());
        }
        return new Socket[] {new Socket(listener.getInetAddress(), listener.getLocalPort()), listener.accept()};
    }

    private static void pass(Socket from, Socket to, String head) throws IOException {
        from.getOutputStream().write((head + "\r\n\r\n").getBytes(StandardCharsets.UTF_8));
        to.getInputStream().read(new byte[1 << 16]);
    }
}

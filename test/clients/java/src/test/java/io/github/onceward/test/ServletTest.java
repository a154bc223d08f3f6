package io.github.onceward.test;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.github.onceward.Attempt;
import io.github.onceward.Onceward;
import io.github.onceward.servlet.IdempotencyKeyFilter;
import jakarta.servlet.ServletException;
import jakarta.servlet.http.HttpServlet;
import jakarta.servlet.http.HttpServletRequest;
import jakarta.servlet.http.HttpServletResponse;
import jakarta.servlet.http.Part;
import java.io.IOException;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse;
import java.nio.charset.StandardCharsets;
import java.util.UUID;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.Test;

/** What servlets do with requests and answers, behind the filter. */
class ServletTest {
  private static final Onceward CLIENT = Onceward.builder().build();
  private static final HttpClient HTTP = HttpClient.newHttpClient();
  private static final String FORM = "application/x-www-form-urlencoded";

  @AfterAll
  static void close() {
    CLIENT.close();
  }

  /** A servlet's method. */
  @FunctionalInterface
  interface Service {
    void answer(HttpServletRequest request, HttpServletResponse response)
        throws IOException, ServletException;
  }

  static HttpServlet counting(AtomicInteger runs, Service service) {
    return new HttpServlet() {
      private static final long serialVersionUID = 1;

      @Override
      protected void service(HttpServletRequest request, HttpServletResponse response)
          throws IOException, ServletException {
        runs.incrementAndGet();
        service.answer(request, response);
      }
    };
  }

  /** Sends the same request twice, and returns both answers. */
  private static String[] twice(String type, String body, Service service) throws Exception {
    AtomicInteger runs = new AtomicInteger();
    HttpServlet servlet = counting(runs, service);
    IdempotencyKeyFilter filter =
        IdempotencyKeyFilter.builder(CLIENT, request -> request.getHeader("User")).build();
    String key = UUID.randomUUID().toString();
    String[] answers = new String[2];
    try (ServletServer server = new ServletServer(servlet, filter)) {
      for (int n = 0; n < answers.length; n++) {
        HttpRequest request =
            HttpRequest.newBuilder(URI.create(server.address() + "/charges?currency=eur"))
                .header("Content-Type", type)
                .header("User", "alice")
                .header("Idempotency-Key", key)
                .POST(HttpRequest.BodyPublishers.ofString(body))
                .build();
        HttpResponse<String> response =
            HTTP.send(request, HttpResponse.BodyHandlers.ofString(StandardCharsets.UTF_8));
        String place = response.headers().firstValue("location").map(" "::concat).orElse("");
        answers[n] = response.statusCode() + place + " " + response.body();
      }
    }
    assertEquals(1, runs.get());
    return answers;
  }

  private static void assertBoth(String expected, String[] answers) {
    assertEquals(expected, answers[0]);
    assertEquals(expected, answers[1]);
  }

  @Test
  void eachCallOfGetReaderContinuesTheBody() throws Exception {
    String[] answers =
        twice(
            "text/plain",
            "one\ntwo\n",
            (request, response) -> {
              String first = request.getReader().readLine();
              response.getWriter().print(first + " " + request.getReader().readLine());
            });
    assertBoth("200 one two", answers);
  }

  @Test
  void aFormIsThereAsParameters() throws Exception {
    String[] answers =
        twice(
            FORM,
            "order=7&note=gr%C3%BC%C3%9Fe+an+alle&order=8",
            (request, response) -> {
              response.setContentType("text/plain;charset=utf-8");
              String orders = String.join("+", request.getParameterValues("order"));
              String note = request.getParameter("note");
              response
                  .getWriter()
                  .print(orders + " " + note + " " + request.getParameter("currency"));
            });
    assertBoth("200 7+8 grüße an alle eur", answers);
  }

  @Test
  void anUploadIsThereAsParts() throws Exception {
    String body =
        "--b1\r\nContent-Disposition: form-data; name=\"order\"\r\n\r\n7\r\n--b1\r\n"
            + "Content-Disposition: form-data; name=\"file\"; filename=\"a \\\"b\\\".txt\"\r\n"
            + "Content-Type: text/plain\r\n\r\nline 1\r\n--b2 is no boundary\r\n--b1--\r\n";
    String[] answers =
        twice(
            "multipart/form-data; boundary=b1",
            body,
            (request, response) -> {
              Part file = request.getPart("file");
              String text =
                  new String(file.getInputStream().readAllBytes(), StandardCharsets.UTF_8);
              String order = request.getParameter("order");
              response.getWriter().print(order + " " + file.getSubmittedFileName() + " " + text);
            });
    assertBoth("200 7 a \"b\".txt line 1\r\n--b2 is no boundary", answers);
  }

  @Test
  void anErrorPageIsTheSameAgain() throws Exception {
    String[] answers =
        twice(
            "text/plain",
            "",
            (request, response) -> {
              response.getWriter().print("not this");
              response.sendError(404, "no such card");
            });
    assertTrue(answers[0].startsWith("404 ") && answers[0].contains("no such card"), answers[0]);
    assertEquals(answers[0], answers[1]);
  }

  @Test
  void aRedirectIsTheSameAgain() throws Exception {
    assertBoth(
        "302 /charges/1 ",
        twice("text/plain", "", (request, response) -> response.sendRedirect("/charges/1")));
  }

  @Test
  void aServletFindsItsAttempt() throws Exception {
    assertBoth(
        "201 attempt 1",
        twice(
            "text/plain",
            "",
            (request, response) -> {
              response.setStatus(201);
              response.getOutputStream().print("attempt " + Attempt.current().number());
            }));
  }

  @Test
  void aLongAnswerArrivesWholeAndIsNotKept() throws Exception {
    String piece = "x".repeat(100_000);
    String[] answers =
        twice(
            "text/plain",
            "",
            (request, response) -> {
              for (int n = 0; n < 20; n++) {
                response.getWriter().print(piece);
              }
            });
    assertEquals("200 ".length() + 20 * piece.length(), answers[0].length());
    assertTrue(answers[1].startsWith("409 "), answers[1].substring(0, 100));
  }
}

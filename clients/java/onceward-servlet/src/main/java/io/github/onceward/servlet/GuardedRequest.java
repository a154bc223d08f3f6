package io.github.onceward.servlet;

import jakarta.servlet.ReadListener;
import jakarta.servlet.ServletException;
import jakarta.servlet.ServletInputStream;
import jakarta.servlet.http.HttpServletRequest;
import jakarta.servlet.http.HttpServletRequestWrapper;
import jakarta.servlet.http.Part;
import java.io.BufferedReader;
import java.io.ByteArrayInputStream;
import java.io.IOException;
import java.io.InputStreamReader;
import java.nio.charset.Charset;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.Collection;
import java.util.Collections;
import java.util.Enumeration;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;

/**
 * A request whose body has been read, and is there for the servlet all the same: as a stream, as
 * parameters, as parts.
 */
final class GuardedRequest extends HttpServletRequestWrapper {
  private final byte[] body;
  private final Form form;
  private Map<String, String[]> parameters;
  private ServletInputStream input;
  private BufferedReader reader;

  GuardedRequest(HttpServletRequest request, byte[] body) {
    super(request);
    this.body = body;
    this.form = Form.of(request.getContentType(), body);
  }

  @Override
  public ServletInputStream getInputStream() {
    if (input == null) {
      input = new Input(body);
    }
    return input;
  }

  @Override
  public BufferedReader getReader() {
    if (reader == null) { // A second reader would miss what the first has buffered.
      reader = new BufferedReader(new InputStreamReader(getInputStream(), charset()));
    }
    return reader;
  }

  private Charset charset() {
    return getCharacterEncoding() == null
        ? StandardCharsets.UTF_8
        : Charset.forName(getCharacterEncoding());
  }

  @Override
  public Map<String, String[]> getParameterMap() {
    if (parameters == null) {
      Map<String, List<String>> found = new LinkedHashMap<>();
      super.getParameterMap()
          .forEach((name, values) -> found.put(name, new ArrayList<>(List.of(values))));
      form.addFields(found, charset());
      Map<String, String[]> all = new LinkedHashMap<>();
      found.forEach((name, values) -> all.put(name, values.toArray(String[]::new)));
      parameters = Collections.unmodifiableMap(all);
    }
    return parameters;
  }

  @Override
  public String getParameter(String name) {
    String[] values = getParameterMap().get(name);
    return values == null ? null : values[0];
  }

  @Override
  public String[] getParameterValues(String name) {
    return getParameterMap().get(name);
  }

  @Override
  public Enumeration<String> getParameterNames() {
    return Collections.enumeration(getParameterMap().keySet());
  }

  @Override
  public Collection<Part> getParts() throws ServletException {
    if (!form.isMultipart()) {
      throw new ServletException("the request is not multipart/form-data");
    }
    return List.copyOf(form.parts());
  }

  @Override
  public Part getPart(String name) throws ServletException {
    return getParts().stream().filter(part -> name.equals(part.getName())).findFirst().orElse(null);
  }

  private final class Input extends ServletInputStream {
    private final ByteArrayInputStream bytes;

    Input(byte[] body) {
      bytes = new ByteArrayInputStream(body);
    }

    @Override
    public int read() {
      return bytes.read();
    }

    @Override
    public int read(byte[] target, int offset, int length) {
      return bytes.read(target, offset, length);
    }

    @Override
    public boolean isFinished() {
      return bytes.available() == 0;
    }

    @Override
    public boolean isReady() {
      return true;
    }

    @Override
    public void setReadListener(ReadListener listener) {
      getAsyncContext()
          .start(() -> {
            try {
              if (!isFinished()) {
                listener.onDataAvailable();
              }
              listener.onAllDataRead();
            } catch (IOException | RuntimeException e) {
              listener.onError(e);
            }
          });
    }
  }
}

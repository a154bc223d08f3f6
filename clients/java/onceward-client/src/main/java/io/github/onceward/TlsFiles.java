package io.github.onceward;

import io.grpc.ChannelCredentials;
import io.grpc.TlsChannelCredentials;
import io.grpc.util.AdvancedTlsX509KeyManager;
import io.grpc.util.CertificateUtils;
import java.io.ByteArrayInputStream;
import java.io.IOException;
import java.io.InputStream;
import java.io.UncheckedIOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.security.GeneralSecurityException;
import java.security.KeyFactory;
import java.security.PrivateKey;
import java.security.PublicKey;
import java.security.Signature;
import java.security.cert.CertificateException;
import java.security.cert.X509Certificate;
import java.security.spec.PKCS8EncodedKeySpec;
import java.util.Base64;
import java.util.List;
import java.util.Map;
import java.util.regex.MatchResult;
import java.util.regex.Pattern;
import java.util.stream.Collectors;

/** The text of the PEM files at one moment. A field is null if its file is not configured. */
record TlsFiles(Credentials paths, String ca, String certificate, String privateKey) {
  private static final Pattern BLOCK =
      Pattern.compile("-----BEGIN ([A-Z0-9 ]+)-----(.*?)-----END \\1-----", Pattern.DOTALL);

  /** The key types that gRPC can authenticate with, and a signature algorithm for each. */
  private static final Map<String, String> SIGNATURES =
      Map.of("RSA", "SHA256withRSA", "EC", "SHA256withECDSA");

  static TlsFiles read(Credentials paths) {
    if ((paths.certificate == null) != (paths.privateKey == null)) {
      throw new OncewardException(
          "set both certificate and privateKey (ONCEWARD_CALLER_CERTIFICATE and"
              + " ONCEWARD_CALLER_PRIVATE_KEY), or neither",
          null);
    }
    return new TlsFiles(
        paths,
        textOf("CA file", paths.ca),
        textOf("certificate", paths.certificate),
        textOf("private key", paths.privateKey));
  }

  private static String textOf(String name, Path file) {
    return file == null ? null : Credentials.read(name, file);
  }

  /**
   * Converts the files for gRPC.
   *
   * @throws OncewardException if a file is invalid, or the key does not belong to the certificate
   */
  ChannelCredentials toChannelCredentials() {
    TlsChannelCredentials.Builder tls = TlsChannelCredentials.newBuilder();
    if (ca != null) {
      parse(ca, "CA file " + paths.ca);
      try {
        tls.trustManager(certificatesIn(ca));
      } catch (IOException e) {
        throw new UncheckedIOException(e); // The stream is in memory.
      }
    }
    if (certificate != null) {
      X509Certificate[] chain = parse(certificate, "certificate " + paths.certificate);
      // The default manager withholds a certificate of a CA that the sidecar does not accept, and
      // the sidecar would report it as missing.
      AdvancedTlsX509KeyManager keys = new AdvancedTlsX509KeyManager();
      keys.updateIdentityCredentials(chain, keyFor(chain[0].getPublicKey()));
      tls.keyManager(keys);
    }
    return tls.build();
  }

  private static List<MatchResult> blocksIn(String text, String labelSuffix) {
    return BLOCK.matcher(text).results().filter(b -> b.group(1).endsWith(labelSuffix)).toList();
  }

  /** Drops a byte order mark, comments, and a key that is in the same file. */
  private static InputStream certificatesIn(String text) {
    String blocks =
        blocksIn(text, "CERTIFICATE").stream()
            .map(block -> block.group() + "\n")
            .collect(Collectors.joining());
    return new ByteArrayInputStream(blocks.getBytes(StandardCharsets.US_ASCII));
  }

  private static X509Certificate[] parse(String text, String name) {
    try {
      X509Certificate[] certificates = CertificateUtils.getX509Certificates(certificatesIn(text));
      if (certificates.length == 0) {
        throw new CertificateException("it has no BEGIN CERTIFICATE block");
      }
      return certificates;
    } catch (CertificateException e) {
      throw new OncewardException("the " + name + " is not valid PEM: " + e.getMessage(), e);
    }
  }

  private PrivateKey keyFor(PublicKey owner) {
    String algorithm = SIGNATURES.get(owner.getAlgorithm());
    if (algorithm == null) {
      throw invalidKey("must be RSA or ECDSA, but its certificate uses " + owner.getAlgorithm());
    }
    MatchResult block =
        blocksIn(privateKey, "PRIVATE KEY").stream()
            .findFirst()
            .orElseThrow(() -> invalidKey("is not valid PEM: it has no BEGIN PRIVATE KEY block"));
    if (block.group(1).startsWith("ENCRYPTED") || block.group(2).contains("Proc-Type:")) {
      throw invalidKey("is encrypted: decrypt it with `openssl pkey`");
    }
    try {
      byte[] key = Base64.getMimeDecoder().decode(block.group(2));
      byte[] pkcs8 = block.group(1).equals("PRIVATE KEY") ? key : Pkcs8.wrap(key, owner);
      PrivateKey parsed =
          KeyFactory.getInstance(owner.getAlgorithm())
              .generatePrivate(new PKCS8EncodedKeySpec(pkcs8));
      Signature signature = Signature.getInstance(algorithm);
      signature.initSign(parsed);
      byte[] signed = signature.sign();
      signature.initVerify(owner);
      if (signature.verify(signed)) {
        return parsed;
      }
    } catch (GeneralSecurityException | IllegalArgumentException e) {
      // A key of another type or size fails here. The message could quote parts of the key.
    }
    throw invalidKey("is corrupt or does not match the certificate " + paths.certificate);
  }

  private OncewardException invalidKey(String problem) {
    return new OncewardException("the private key " + paths.privateKey + " " + problem, null);
  }

  @Override
  public String toString() {
    return "TlsFiles"; // The default would print the private key.
  }
}

<project xmlns="http://maven.apache.org/POM/4.0.0" xmlns:xsi="http://www.w3.org/2001/XMLSchema-instance"
  xsi:schemaLocation="http://maven.apache.org/POM/4.0.0 https://maven.apache.org/xsd/maven-4.0.0.xsd">
  <modelVersion>4.0.0</modelVersion>
  <parent>
    <groupId>io.github.onceward</groupId>
    <artifactId>onceward-parent</artifactId>
    <version>0.12.0</version>
  </parent>
  <artifactId>onceward-servlet</artifactId>
  <name>onceward for servlets</name>
  <description>A servlet filter that replays the stored response to requests with the same Idempotency-Key.</description>

  <properties>
    <module.name>io.github.onceward.servlet</module.name>
  </properties>

  <dependencies>
    <dependency>
      <groupId>io.github.onceward</groupId>
      <artifactId>onceward-client</artifactId>
    </dependency>
    <!-- The oldest version that has what is used here. The server brings its own. -->
    <dependency>
      <groupId>jakarta.servlet</groupId>
      <artifactId>jakarta.servlet-api</artifactId>
      <version>6.0.0</version>
      <scope>provided</scope>
    </dependency>
  </dependencies>
</project>

<project xmlns="http://maven.apache.org/POM/4.0.0" xmlns:xsi="http://www.w3.org/2001/XMLSchema-instance"
  xsi:schemaLocation="http://maven.apache.org/POM/4.0.0 https://maven.apache.org/xsd/maven-4.0.0.xsd">
  <modelVersion>4.0.0</modelVersion>
  <parent>
    <groupId>io.github.onceward</groupId>
    <artifactId>onceward-spring-tests</artifactId>
    <version>0.12.0</version>
  </parent>
  <artifactId>onceward-boot3-tests</artifactId>
</project>

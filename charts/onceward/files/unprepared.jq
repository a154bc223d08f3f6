# Lists the workloads whose sidecar would not start for lack of a choice. docs/reference/kubernetes.md has the command.
# jq cannot parse YAML, so a settings file is only searched for names, and its workloads are listed as "may lack".

def variables: map({ (.name): (.value // (.valueFrom | values | "?")) }) | add // {} | map_values(select(. != ""));
def template: .spec.jobTemplate.spec.template // .spec.template // .;
def controllers: ["Deployment", "ReplicaSet", "StatefulSet", "DaemonSet", "CronJob", "Job"];
def isFinished: .status.completionTime or (.status.phase | IN("Succeeded", "Failed"));
# Only the pod shows what mode policy has injected.
def isByPolicy: .metadata.annotations["onceward.dev/status"] // "" | contains("\"policy\"");
def isWorkload: (.kind | IN(controllers[], "Pod")) and (isFinished | not)
  and (isByPolicy or all(.metadata.ownerReferences[]?; .kind | IN(controllers[]) | not));

# The sidecar in a pod template's own containers.
def ownSidecar:
  select(isByPolicy or .metadata.annotations["onceward.dev/status"] == null)
  | .spec as $spec | ($spec.initContainers[]?, $spec.containers[]) | select(.name == "onceward")
  | { env: (.env // [] | variables), envFrom, volumeMounts, volumes: $spec.volumes };

# The sidecar that the injector would add to a pod template.
def injectedSidecar($injector):
  (.metadata.annotations // {} | with_entries(select(.key | startswith("onceward.dev/")) | .key |= .[13:])) as $given
  | $injector.variants.tcp as $chart
  | { isInjected: true, volumes: (.spec.volumes + $chart.volumes), envFrom: $chart.sidecar.envFrom,
      volumeMounts: ([{ name: ($given["config-volume"] | values), mountPath: "/etc/onceward/config" }]
        + $chart.sidecar.volumeMounts),
      env: (($chart.sidecar.env // [] | variables)
        # For all pods, this value only bridges the upgrade.
        | del(.ONCEWARD_HTTP_RETRY_ON | select(. == "401,408,425,429"))
        | . + ({
          ONCEWARD_STORE: ($given.store // ($given["store-secret"] | values | "?")
            // (if $injector.isEmbedded then "embedded" else "?" end)),
          ONCEWARD_CONFIG: ($given["config-volume"] | if . then "/etc/onceward/config/onceward.yaml" else . end),
          ONCEWARD_HTTP_UPSTREAM: $given["guarded-port"],
          ONCEWARD_HTTP_SCOPE: $given["http-scope"],
          ONCEWARD_HTTP_RETRY_ON: $given["http-retry-on"],
          ONCEWARD_HTTP_NAMESPACE: $given["http-namespace"]
        } | map_values(values))) };

# The text of a sidecar's settings file: "" if it has none, and null if the file is not in a ConfigMap.
def fileText($configMaps):
  . as $sidecar | .env.ONCEWARD_CONFIG as $path
  | if $path == null then "" else
      ($path | split("/")) as $steps
      | [.volumeMounts[]? | select(.mountPath == ($steps[:-1] | join("/")))][0].name as $volume
      | [$sidecar.volumes[]? | select(.name == $volume) | (., .projected.sources[]?) | .configMap | values
        | select(.items == null) | $configMaps[.name][$steps[-1]] | values][0]
    end;

def missing($file):
  def inFile($name): $file // "" | test("(^|\n)[^#\n]*\\b" + $name + "[\"']? *:");
  def mayHave($name): $file == null or inFile($name);
  .env as $env
  | ($env.ONCEWARD_HTTP_UPSTREAM or inFile("http_upstream")) as $isGuard
  | (($env.ONCEWARD_STORE // (if .envFrom or mayHave("store") then "?" else "embedded" end))
    | startswith("embedded") | not) as $isShared
  | (if .isInjected then "onceward.dev/" else null end) as $prefix
  | ((select($isGuard) | "http_scope", "http_retry_on"),
      (select($isShared and ($isGuard or mayHave("webhooks"))) | "http_namespace")
    | select($env["ONCEWARD_" + ascii_upcase] or inFile(.) | not)
    | if $prefix then $prefix + gsub("_"; "-") else . end),
    (select($isShared and mayHave("topics")) | "a topic's namespace");

.items as $items
| (reduce ($items[] | select(.kind == "ConfigMap")) as $one ({};
    .[$one.metadata.namespace][$one.metadata.name] = $one.data)) as $configMaps
| [$items[] | select(.kind == "Namespace" and .metadata.labels["onceward.dev/inject"] == "enabled") | .metadata.name]
  as $labeled
| [$items[] | select(.kind == "ConfigMap" and .metadata.labels["app.kubernetes.io/name"] == "onceward")
  | .data["sidecar.json"] | values | fromjson] as $injectors
| $items[] | select(isWorkload) | . as { $kind, metadata: { $namespace, $name } }
| template
| .metadata.labels["onceward.dev/inject"] as $inject
| [ownSidecar // (select($inject == "enabled" or ($inject != "disabled" and ($namespace | IN($labeled[]))))
    | injectedSidecar($injectors[] // {}))
  | [missing(fileText($configMaps[$namespace]))] as $names | select($names != [])
  | (if .env.ONCEWARD_CONFIG or .envFrom then "may lack" else "lacks" end) + " " + ($names | join(", "))]
| unique[] | "\($namespace) \($kind)/\($name) \(.)"

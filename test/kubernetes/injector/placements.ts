/** Pod specs that select nodes by operating system. Both injection modes are tested against them. */
const os = (operator: string, ...values: string[]) => ({ key: "kubernetes.io/os", operator, values });
const term = (...matchExpressions: object[]) => ({ matchExpressions });
const requires = (...nodeSelectorTerms: object[]) => ({
  affinity: { nodeAffinity: { requiredDuringSchedulingIgnoredDuringExecution: { nodeSelectorTerms } } },
});

const WINDOWS = os("In", "windows");
const ZONE = { key: "topology.kubernetes.io/zone", operator: "In", values: ["a"] };
const NODE = { matchFields: [{ key: "metadata.name", operator: "In", values: ["node-1"] }] };

export const EXCLUDES_LINUX: Readonly<Record<string, object>> = {
  "requires Windows": requires(term(WINDOWS)),
  "requires anything but Linux": requires(term(os("NotIn", "linux"))),
  "requires Windows in every term": requires(term(ZONE, WINDOWS), { ...NODE, ...term(WINDOWS) }),
  "requires Windows next to empty terms": requires({}, term(), term(WINDOWS)),
  "requires Windows by the beta label": requires(term({ ...WINDOWS, key: "beta.kubernetes.io/os" })),
  "selects Windows by the beta label": { nodeSelector: { "beta.kubernetes.io/os": "windows" } },
};

export const ALLOWS_LINUX: Readonly<Record<string, object>> = {
  "accepts both systems": requires(term(os("In", "windows", "linux"))),
  "requires anything but Windows": requires(term(os("NotIn", "windows"))),
  "requires only that the label exists": requires(term(os("Exists"))),
  "requires Windows or a zone": requires(term(WINDOWS), term(ZONE)),
  "requires Windows or a named node": requires(term(WINDOWS), NODE),
  "only prefers Windows": {
    affinity: {
      nodeAffinity: { preferredDuringSchedulingIgnoredDuringExecution: [{ weight: 1, preference: term(WINDOWS) }] },
    },
  },
};

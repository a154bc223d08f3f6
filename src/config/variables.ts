/** The names of the environment variables. */

export const ENV_PREFIX = "ONCEWARD_";
/** The variable that names the settings file. It is no setting itself. */
export const CONFIG_FILE_VARIABLE = "ONCEWARD_CONFIG";

export function variableName(name: string): string {
  return ENV_PREFIX + name.toUpperCase();
}

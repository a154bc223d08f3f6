import { faultMatrix } from "../matrix/matrix.ts";
import { CLIENT, pythonWithTools } from "./python.ts";

const app = (file: string) => ({
  prepare: async () => ({ command: [await pythonWithTools(), file] as const, cwd: import.meta.dirname, env: CLIENT }),
});

faultMatrix("Django", app("matrix_django.py"));
faultMatrix("FastAPI with SQLAlchemy", app("matrix_fastapi.py"));

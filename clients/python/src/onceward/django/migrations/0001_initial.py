"""Creates onceward_effects. Reversing it keeps the table: without its rows, effects could run again."""

from django.db import migrations

from onceward import SCHEMA


class Migration(migrations.Migration):  # type: ignore[misc]  # Django has no type annotations.
    initial = True
    operations = [migrations.RunSQL(SCHEMA, migrations.RunSQL.noop)]  # noqa: RUF012

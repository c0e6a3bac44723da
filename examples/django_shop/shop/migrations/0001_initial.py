from django.db import migrations, models


class Migration(migrations.Migration):
    initial = True
    operations = (
        migrations.CreateModel(
            name="Order",
            fields=[
                (
                    "number",
                    models.CharField(
                        primary_key=True, max_length=40, serialize=False
                    ),
                ),
                ("shipped_at", models.DateTimeField(null=True)),
                ("invoice", models.CharField(default="none", max_length=10)),
            ],
        ),
    )

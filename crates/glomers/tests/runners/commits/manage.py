from django.conf import settings
from django.core.management import execute_from_command_line

database = {"ENGINE": "django.db.backends.postgresql", "NAME": "postgres", "USER": "postgres", "HOST": "db"}
settings.configure(DATABASES={"default": database}, INSTALLED_APPS=["shop"], SECRET_KEY="test")
execute_from_command_line()

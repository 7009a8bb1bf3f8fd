from django.db import models


class Entry(models.Model):
    text: models.CharField = models.CharField(max_length=200)
    created: models.DateTimeField = models.DateTimeField(auto_now_add=True)

    def __str__(self) -> str:
        return self.text

from django.forms import ModelForm
from django.http import HttpRequest, HttpResponse
from django.shortcuts import redirect, render

from .models import Entry


class EntryForm(ModelForm):
    class Meta:
        model = Entry
        fields = ["text"]


def index(request: HttpRequest) -> HttpResponse:
    """Lists the newest entries, and adds one on POST."""
    form = EntryForm(request.POST if request.method == "POST" else None)
    if form.is_valid():
        form.save()
        return redirect("index")
    entries = Entry.objects.order_by("-id")[:100]
    return render(request, "index.html", {"form": form, "entries": entries})

from bank import pay
from django.http import HttpResponse
from django.urls import path

urlpatterns = [path("<word>", lambda _request, word: HttpResponse(pay(word)))]

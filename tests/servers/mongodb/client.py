"""lin-kv and g-set for a MongoDB replica set. Arguments: HOSTS [w=1] [read=local]."""

import sys
import pymongo
from glomers_client import KEY_DOES_NOT_EXIST, TEMPORARILY_UNAVAILABLE, Failed, serve

options = {"w": "majority", "read": "linearizable", **dict(word.split("=") for word in sys.argv[2:])}
mongo = pymongo.MongoClient(
    f"mongodb://{sys.argv[1]}/?replicaSet=rs&w={options['w']}&readConcernLevel={options['read']}",
    retryWrites=False, retryReads=False, timeoutMS=900, heartbeatFrequencyMS=500)


class Client:
    def read(self, op):
        if "key" not in op:
            return {"value": (mongo.test.set.find_one({"_id": 0}) or {"all": []})["all"]}
        found = mongo.test.kv.find_one({"_id": op["key"]})
        if not found:
            raise Failed(KEY_DOES_NOT_EXIST)
        return {"value": found["value"]}

    def write(self, op):
        mongo.test.kv.update_one({"_id": op["key"]}, {"$set": {"value": op["value"]}, "$inc": {"n": 1}}, upsert=True)

    def cas(self, op):
        update = {"$set": {"value": op["to"]}, "$inc": {"n": 1}}
        if not mongo.test.kv.update_one({"_id": op["key"], "value": op["from"]}, update).matched_count:
            raise Failed(TEMPORARILY_UNAVAILABLE, "no match, which may be a stale answer")

    def add(self, op):
        mongo.test.set.update_one({"_id": 0}, {"$push": {"all": op["element"]}}, upsert=True)


serve(Client)
